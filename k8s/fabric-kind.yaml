# Rendered from charts/fabric and k8s/overlays/kind by make manifests: change it there.
apiVersion: v1
kind: Namespace
metadata:
  labels:
    pod-security.kubernetes.io/enforce: privileged
  name: fabric-system
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
  name: addresspools.fabric.cni.dev
spec:
  group: fabric.cni.dev
  names:
    categories:
    - fabric
    kind: AddressPool
    listKind: AddressPoolList
    plural: addresspools
    shortNames:
    - fpool
    singular: addresspool
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.addresses
      name: Addresses
      type: string
    - jsonPath: .status.used
      name: Used
      type: integer
    - jsonPath: .status.free
      name: Free
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A pool of LoadBalancer IPs and egress IPs.
        properties:
          spec:
            description: The addresses and who may use them. A pool that selects only
              Services, or only EgressAddresses, serves only that kind. Changes do
              not revoke assigned addresses.
            properties:
              addresses:
                description: CIDRs, ranges (FIRST-LAST) and single addresses, IPv4
                  and IPv6. Network and broadcast addresses of these CIDRs and of
                  the nodes' subnets, and the addresses of the nodes' routers and
                  control plane, are never assigned.
                items:
                  maxLength: 81
                  pattern: ^[0-9a-fA-F:.]+(/[0-9]{1,3}| *- *[0-9a-fA-F:.]+)?$
                  type: string
                maxItems: 64
                minItems: 1
                type: array
              autoAssign:
                description: If false, only objects that request this pool or one
                  of its addresses get an address from it. The default is true.
                type: boolean
              egressSelector:
                description: Selects the EgressAddresses that may use the pool. An
                  empty selector selects all.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          type: string
                        operator:
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          items:
                            type: string
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 64
                    type: array
                  matchLabels:
                    additionalProperties:
                      type: string
                    type: object
                type: object
              interfaces:
                description: A node announces the addresses on the first of these
                  interfaces whose link is up. The default is the interface whose
                  subnet contains the address.
                items:
                  maxLength: 15
                  pattern: '^[^/: ]+$'
                  type: string
                maxItems: 16
                type: array
              namespaces:
                description: Limits the pool to Services in these namespaces. The
                  default is all namespaces.
                items:
                  maxLength: 63
                  pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                  type: string
                maxItems: 256
                type: array
              nodeSelector:
                description: Selects the nodes that may announce the addresses. The
                  default is all nodes.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          type: string
                        operator:
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          items:
                            type: string
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 64
                    type: array
                  matchLabels:
                    additionalProperties:
                      type: string
                    type: object
                type: object
              priority:
                description: If several pools match, the highest priority is used
                  first, then the first name. The default is 0.
                format: int32
                type: integer
              serviceSelector:
                description: Limits the pool to Services with these labels. The default
                  is all Services.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          type: string
                        operator:
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          items:
                            type: string
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 64
                    type: array
                  matchLabels:
                    additionalProperties:
                      type: string
                    type: object
                type: object
            required:
            - addresses
            type: object
          status:
            description: The observed state, written by Fabric.
            properties:
              conditions:
                description: The condition Ready. If it is False, its message names
                  the cause and the remedy.
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      type: string
                    reason:
                      type: string
                    status:
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      type: string
                  required:
                  - type
                  - status
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              free:
                description: The number of free addresses, without quarantined ones.
                format: int64
                type: integer
              observedGeneration:
                format: int64
                type: integer
              used:
                description: The number of assigned addresses.
                format: int32
                type: integer
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
  name: bgpadvertisements.fabric.cni.dev
spec:
  group: fabric.cni.dev
  names:
    categories:
    - fabric
    kind: BGPAdvertisement
    listKind: BGPAdvertisementList
    plural: bgpadvertisements
    shortNames:
    - fadv
    singular: bgpadvertisement
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.advertise
      name: Advertise
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: The routes that nodes advertise to their BGP peers.
        properties:
          spec:
            description: The routes and their attributes. If several objects select
              a route, it gets all their communities and the highest numbers.
            properties:
              addressPools:
                description: Limits LoadBalancer IPs and egress IPs to those of these
                  AddressPools. The default is any address.
                items:
                  maxLength: 253
                  type: string
                maxItems: 64
                type: array
              advertise:
                description: The kinds of addresses to advertise.
                items:
                  enum:
                  - PodCIDR
                  - LoadBalancerIP
                  - ExternalIP
                  - ClusterIP
                  - EgressIP
                  - PodIPPool
                  type: string
                maxItems: 6
                minItems: 1
                type: array
              asPathPrepend:
                description: How often the local AS number is repeated in the path,
                  for eBGP peers.
                format: int64
                maximum: 10
                minimum: 0
                type: integer
              communities:
                description: Communities (A:B), large communities (A:B:C), or well-known
                  names such as no-export.
                items:
                  maxLength: 32
                  type: string
                maxItems: 32
                type: array
              localPreference:
                description: The local preference, for iBGP peers.
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
              nodeSelector:
                description: Selects the nodes that advertise. The default is all
                  nodes.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          maxLength: 317
                          pattern: ^[A-Za-z0-9][A-Za-z0-9_./-]*$
                          type: string
                        operator:
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          items:
                            maxLength: 63
                            pattern: ^[A-Za-z0-9_.-]*$
                            type: string
                          maxItems: 256
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 64
                    type: array
                  matchLabels:
                    additionalProperties:
                      maxLength: 63
                      pattern: ^[A-Za-z0-9_.-]*$
                      type: string
                    type: object
                type: object
              peerSelector:
                description: Selects the BGPPeers that get the routes. The default
                  is all peers.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          maxLength: 317
                          pattern: ^[A-Za-z0-9][A-Za-z0-9_./-]*$
                          type: string
                        operator:
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          items:
                            maxLength: 63
                            pattern: ^[A-Za-z0-9_.-]*$
                            type: string
                          maxItems: 256
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 64
                    type: array
                  matchLabels:
                    additionalProperties:
                      maxLength: 63
                      pattern: ^[A-Za-z0-9_.-]*$
                      type: string
                    type: object
                type: object
              podIPPools:
                description: The PodIPPools whose blocks and fixed addresses are advertised.
                  The default is all, if advertise lists PodIPPool.
                items:
                  maxLength: 253
                  type: string
                maxItems: 64
                type: array
              serviceSelector:
                description: Selects the Services whose addresses are advertised.
                  The default is all Services.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          maxLength: 317
                          pattern: ^[A-Za-z0-9][A-Za-z0-9_./-]*$
                          type: string
                        operator:
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          items:
                            maxLength: 63
                            pattern: ^[A-Za-z0-9_.-]*$
                            type: string
                          maxItems: 256
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 64
                    type: array
                  matchLabels:
                    additionalProperties:
                      maxLength: 63
                      pattern: ^[A-Za-z0-9_.-]*$
                      type: string
                    type: object
                type: object
            required:
            - advertise
            type: object
          status:
            description: The observed state, written by Fabric.
            properties:
              conditions:
                description: The condition Ready. If it is False, its message names
                  the cause and the remedy.
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      type: string
                    reason:
                      type: string
                    status:
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      type: string
                  required:
                  - type
                  - status
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              observedGeneration:
                format: int64
                type: integer
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
  name: bgppeers.fabric.cni.dev
spec:
  group: fabric.cni.dev
  names:
    categories:
    - fabric
    kind: BGPPeer
    listKind: BGPPeerList
    plural: bgppeers
    shortNames:
    - fpeer
    singular: bgppeer
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.address
      name: Address
      type: string
    - jsonPath: .spec.interface
      name: Interface
      priority: 1
      type: string
    - jsonPath: .spec.peerASN
      name: Peer ASN
      type: integer
    - jsonPath: .spec.localASN
      name: Local ASN
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A router with which nodes have a BGP session.
        properties:
          spec:
            description: The router and the session's settings. Changing a setting
              other than nodeSelector and receive restarts the sessions.
            properties:
              address:
                description: The router's IPv4 or IPv6 address.
                maxLength: 45
                pattern: ^[0-9a-fA-F:.]+$
                type: string
              bfd:
                description: Detects a dead node or router by BFD. An empty object
                  turns it on.
                properties:
                  intervalMilliseconds:
                    description: The time between BFD packets. The default is 200.
                    format: int64
                    maximum: 60000
                    minimum: 10
                    type: integer
                  multiplier:
                    description: How many packets must be missing. The default is
                      3.
                    format: int64
                    maximum: 255
                    minimum: 2
                    type: integer
                type: object
              ebgpMultihop:
                description: The TTL for a router that is not on a link of the node.
                format: int64
                maximum: 255
                minimum: 2
                type: integer
              families:
                description: The IP families of the routes. The default is that of
                  the address, and both for an unnumbered session.
                items:
                  enum:
                  - IPv4
                  - IPv6
                  type: string
                maxItems: 2
                type: array
              gracefulRestart:
                description: Asks the router to keep the node's routes while FRR restarts.
                  An empty object turns it on.
                properties:
                  restartTimeSeconds:
                    description: How long the router keeps them. A node uses the longest
                      time of its peers. The default is 120.
                    format: int64
                    maximum: 4095
                    minimum: 1
                    type: integer
                type: object
              holdTimeSeconds:
                description: The hold time. Keepalives are sent three times as often.
                  The default is 90.
                format: int64
                maximum: 65535
                minimum: 3
                type: integer
              interface:
                description: The node's interface to the router, for an unnumbered
                  session. The router must send IPv6 router advertisements there.
                pattern: ^[A-Za-z][A-Za-z0-9_.-]{0,14}$
                type: string
              localASN:
                description: The node's AS number. All peers of a node must have the
                  same one.
                format: int64
                maximum: 4294967294
                minimum: 1
                type: integer
              nodeSelector:
                description: Selects the nodes that peer with the router. The default
                  is all nodes.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          maxLength: 317
                          pattern: ^[A-Za-z0-9][A-Za-z0-9_./-]*$
                          type: string
                        operator:
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          items:
                            maxLength: 63
                            pattern: ^[A-Za-z0-9_.-]*$
                            type: string
                          maxItems: 256
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 64
                    type: array
                  matchLabels:
                    additionalProperties:
                      maxLength: 63
                      pattern: ^[A-Za-z0-9_.-]*$
                      type: string
                    type: object
                type: object
              passwordSecret:
                description: The Secret in fabric-system that has the TCP MD5 password.
                  The chart's bgp.passwordSecrets must list it.
                properties:
                  key:
                    description: The password's key. The default is password.
                    maxLength: 253
                    pattern: ^[-._a-zA-Z0-9]+$
                    type: string
                  name:
                    description: The Secret's name.
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
              peerASN:
                description: The router's AS number. The default is any other than
                  the local one.
                format: int64
                maximum: 4294967294
                minimum: 1
                type: integer
              port:
                description: The router's TCP port. The default is 179.
                format: int64
                maximum: 65535
                minimum: 1
                type: integer
              receive:
                description: The routes that nodes learn from the router. The default
                  is none.
                items:
                  properties:
                    maxLength:
                      description: Also accepts the routes inside the prefix, up to
                        this length.
                      format: int64
                      maximum: 128
                      minimum: 0
                      type: integer
                    prefix:
                      description: A CIDR.
                      maxLength: 49
                      pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                      type: string
                  required:
                  - prefix
                  type: object
                maxItems: 256
                type: array
            required:
            - localASN
            type: object
            x-kubernetes-validations:
            - message: give either address, or interface for an unnumbered session
              rule: has(self.address) != has(self.interface)
          status:
            description: The observed state, written by Fabric.
            properties:
              conditions:
                description: The condition Ready. If it is False, its message names
                  the cause and the remedy.
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      type: string
                    reason:
                      type: string
                    status:
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      type: string
                  required:
                  - type
                  - status
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              observedGeneration:
                format: int64
                type: integer
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
  name: clustertrafficpolicies.fabric.cni.dev
spec:
  group: fabric.cni.dev
  names:
    categories:
    - fabric
    kind: ClusterTrafficPolicy
    listKind: ClusterTrafficPolicyList
    plural: clustertrafficpolicies
    shortNames:
    - fcpolicy
    singular: clustertrafficpolicy
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.namespaceSelector.matchLabels
      name: Namespaces
      type: string
    - jsonPath: .spec.podSelector.matchLabels
      name: Pods
      type: string
    - jsonPath: .status.conditions[?(@.type=="fabric.cni.dev/Accepted")].status
      name: Accepted
      type: string
    - jsonPath: .status.conditions[?(@.type=="fabric.cni.dev/Accepted")].message
      name: Message
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A TrafficPolicy for the pods of several namespaces.
        properties:
          spec:
            description: The pods and their rules.
            properties:
              egress:
                description: Rules for connections from the pods.
                items:
                  properties:
                    action:
                      description: The default is Allow. Deny rules precede the allow
                        rules of all TrafficPolicies and NetworkPolicies.
                      enum:
                      - Allow
                      - Deny
                      type: string
                    ports:
                      description: The destination ports and ICMP types, any of which
                        may match. The default is all traffic.
                      items:
                        properties:
                          endPort:
                            description: The last port of a range.
                            maximum: 65535
                            minimum: 1
                            type: integer
                          port:
                            description: A number or the name of a container port.
                              The default is all ports.
                            x-kubernetes-int-or-string: true
                          protocol:
                            description: The default is TCP.
                            enum:
                            - TCP
                            - UDP
                            - SCTP
                            - ICMP
                            - ICMPv6
                            type: string
                          type:
                            description: The type of an ICMP request. The default
                              is all types.
                            maximum: 255
                            minimum: 0
                            type: integer
                        type: object
                        x-kubernetes-validations:
                        - message: ICMP and ICMPv6 take a type, and the other protocols
                            a port
                          rule: 'has(self.protocol) && (self.protocol == ''ICMP''
                            || self.protocol == ''ICMPv6'') ? !has(self.port) : !has(self.type)'
                        - message: endPort needs a numeric port that is not greater
                          rule: '!has(self.endPort) || has(self.port) && type(self.port)
                            == int && self.port <= self.endPort'
                        - message: port must be from 1 to 65535
                          rule: '!has(self.port) || type(self.port) != int || self.port
                            >= 1 && self.port <= 65535'
                      maxItems: 256
                      minItems: 1
                      type: array
                    to:
                      description: The peers, any of which may match. The default
                        is everyone.
                      items:
                        properties:
                          apiServer:
                            description: The addresses of the API server. It has no
                              fields.
                            type: object
                          domain:
                            description: A domain name, which may have wildcards.
                            maxLength: 254
                            minLength: 1
                            type: string
                          ipBlock:
                            description: Addresses, including those of pods and nodes.
                            properties:
                              cidr:
                                description: An IPv4 or IPv6 block.
                                format: cidr
                                maxLength: 49
                                type: string
                              except:
                                description: Smaller blocks within it that don't match.
                                items:
                                  format: cidr
                                  maxLength: 49
                                  type: string
                                maxItems: 2000
                                type: array
                            required:
                            - cidr
                            type: object
                          namespaceSelector:
                            description: Selects the pods' namespaces. The default
                              is all.
                            properties:
                              matchExpressions:
                                items:
                                  properties:
                                    key:
                                      maxLength: 317
                                      pattern: ^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$
                                      type: string
                                    operator:
                                      enum:
                                      - In
                                      - NotIn
                                      - Exists
                                      - DoesNotExist
                                      type: string
                                    values:
                                      items:
                                        maxLength: 63
                                        pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                        type: string
                                      maxItems: 256
                                      type: array
                                  required:
                                  - key
                                  - operator
                                  type: object
                                maxItems: 64
                                type: array
                              matchLabels:
                                additionalProperties:
                                  maxLength: 63
                                  pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                  type: string
                                type: object
                            type: object
                            x-kubernetes-map-type: atomic
                          nodeSelector:
                            description: Selects nodes, and with them their hostNetwork
                              pods.
                            properties:
                              matchExpressions:
                                items:
                                  properties:
                                    key:
                                      maxLength: 317
                                      pattern: ^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$
                                      type: string
                                    operator:
                                      enum:
                                      - In
                                      - NotIn
                                      - Exists
                                      - DoesNotExist
                                      type: string
                                    values:
                                      items:
                                        maxLength: 63
                                        pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                        type: string
                                      maxItems: 256
                                      type: array
                                  required:
                                  - key
                                  - operator
                                  type: object
                                maxItems: 64
                                type: array
                              matchLabels:
                                additionalProperties:
                                  maxLength: 63
                                  pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                  type: string
                                type: object
                            type: object
                            x-kubernetes-map-type: atomic
                          outside:
                            description: Addresses that are neither a pod's nor a
                              node's. Without cidr, all of them in both IP families.
                            properties:
                              cidr:
                                description: An IPv4 or IPv6 block.
                                format: cidr
                                maxLength: 49
                                type: string
                              except:
                                description: Smaller blocks within it that don't match.
                                items:
                                  format: cidr
                                  maxLength: 49
                                  type: string
                                maxItems: 2000
                                type: array
                            type: object
                            x-kubernetes-validations:
                            - message: except needs a cidr
                              rule: has(self.cidr) || !has(self.except)
                          podSelector:
                            description: Selects pods.
                            properties:
                              matchExpressions:
                                items:
                                  properties:
                                    key:
                                      maxLength: 317
                                      pattern: ^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$
                                      type: string
                                    operator:
                                      enum:
                                      - In
                                      - NotIn
                                      - Exists
                                      - DoesNotExist
                                      type: string
                                    values:
                                      items:
                                        maxLength: 63
                                        pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                        type: string
                                      maxItems: 256
                                      type: array
                                  required:
                                  - key
                                  - operator
                                  type: object
                                maxItems: 64
                                type: array
                              matchLabels:
                                additionalProperties:
                                  maxLength: 63
                                  pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                  type: string
                                type: object
                            type: object
                            x-kubernetes-map-type: atomic
                          serviceAccounts:
                            description: Selects only pods that run with one of these
                              service accounts.
                            items:
                              maxLength: 253
                              pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                              type: string
                            maxItems: 256
                            minItems: 1
                            type: array
                        type: object
                        x-kubernetes-validations:
                        - message: a peer must either select pods, or have exactly
                            one other field; use several peers
                          rule: '(has(self.podSelector) || has(self.namespaceSelector)
                            || has(self.serviceAccounts) ? 1 : 0) + (has(self.ipBlock)
                            ? 1 : 0) + (has(self.nodeSelector) ? 1 : 0) + (has(self.apiServer)
                            ? 1 : 0) + (has(self.outside) ? 1 : 0) + (has(self.domain)
                            ? 1 : 0) == 1'
                      maxItems: 1000
                      minItems: 1
                      type: array
                  type: object
                  x-kubernetes-validations:
                  - message: only an Allow rule may have a domain
                    rule: '!has(self.action) || self.action != ''Deny'' || !has(self.to)
                      || self.to.all(peer, !has(peer.domain))'
                maxItems: 256
                type: array
              ingress:
                description: Rules for connections to the pods.
                items:
                  properties:
                    action:
                      description: The default is Allow. Deny rules precede the allow
                        rules of all TrafficPolicies and NetworkPolicies.
                      enum:
                      - Allow
                      - Deny
                      type: string
                    from:
                      description: The peers, any of which may match. The default
                        is everyone.
                      items:
                        properties:
                          apiServer:
                            description: The addresses of the API server. It has no
                              fields.
                            type: object
                          ipBlock:
                            description: Addresses, including those of pods and nodes.
                            properties:
                              cidr:
                                description: An IPv4 or IPv6 block.
                                format: cidr
                                maxLength: 49
                                type: string
                              except:
                                description: Smaller blocks within it that don't match.
                                items:
                                  format: cidr
                                  maxLength: 49
                                  type: string
                                maxItems: 2000
                                type: array
                            required:
                            - cidr
                            type: object
                          namespaceSelector:
                            description: Selects the pods' namespaces. The default
                              is all.
                            properties:
                              matchExpressions:
                                items:
                                  properties:
                                    key:
                                      maxLength: 317
                                      pattern: ^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$
                                      type: string
                                    operator:
                                      enum:
                                      - In
                                      - NotIn
                                      - Exists
                                      - DoesNotExist
                                      type: string
                                    values:
                                      items:
                                        maxLength: 63
                                        pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                        type: string
                                      maxItems: 256
                                      type: array
                                  required:
                                  - key
                                  - operator
                                  type: object
                                maxItems: 64
                                type: array
                              matchLabels:
                                additionalProperties:
                                  maxLength: 63
                                  pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                  type: string
                                type: object
                            type: object
                            x-kubernetes-map-type: atomic
                          nodeSelector:
                            description: Selects nodes, and with them their hostNetwork
                              pods.
                            properties:
                              matchExpressions:
                                items:
                                  properties:
                                    key:
                                      maxLength: 317
                                      pattern: ^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$
                                      type: string
                                    operator:
                                      enum:
                                      - In
                                      - NotIn
                                      - Exists
                                      - DoesNotExist
                                      type: string
                                    values:
                                      items:
                                        maxLength: 63
                                        pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                        type: string
                                      maxItems: 256
                                      type: array
                                  required:
                                  - key
                                  - operator
                                  type: object
                                maxItems: 64
                                type: array
                              matchLabels:
                                additionalProperties:
                                  maxLength: 63
                                  pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                  type: string
                                type: object
                            type: object
                            x-kubernetes-map-type: atomic
                          outside:
                            description: Addresses that are neither a pod's nor a
                              node's. Without cidr, all of them in both IP families.
                            properties:
                              cidr:
                                description: An IPv4 or IPv6 block.
                                format: cidr
                                maxLength: 49
                                type: string
                              except:
                                description: Smaller blocks within it that don't match.
                                items:
                                  format: cidr
                                  maxLength: 49
                                  type: string
                                maxItems: 2000
                                type: array
                            type: object
                            x-kubernetes-validations:
                            - message: except needs a cidr
                              rule: has(self.cidr) || !has(self.except)
                          podSelector:
                            description: Selects pods.
                            properties:
                              matchExpressions:
                                items:
                                  properties:
                                    key:
                                      maxLength: 317
                                      pattern: ^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$
                                      type: string
                                    operator:
                                      enum:
                                      - In
                                      - NotIn
                                      - Exists
                                      - DoesNotExist
                                      type: string
                                    values:
                                      items:
                                        maxLength: 63
                                        pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                        type: string
                                      maxItems: 256
                                      type: array
                                  required:
                                  - key
                                  - operator
                                  type: object
                                maxItems: 64
                                type: array
                              matchLabels:
                                additionalProperties:
                                  maxLength: 63
                                  pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                  type: string
                                type: object
                            type: object
                            x-kubernetes-map-type: atomic
                          serviceAccounts:
                            description: Selects only pods that run with one of these
                              service accounts.
                            items:
                              maxLength: 253
                              pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                              type: string
                            maxItems: 256
                            minItems: 1
                            type: array
                        type: object
                        x-kubernetes-validations:
                        - message: a peer must either select pods, or have exactly
                            one other field; use several peers
                          rule: '(has(self.podSelector) || has(self.namespaceSelector)
                            || has(self.serviceAccounts) ? 1 : 0) + (has(self.ipBlock)
                            ? 1 : 0) + (has(self.nodeSelector) ? 1 : 0) + (has(self.apiServer)
                            ? 1 : 0) + (has(self.outside) ? 1 : 0) == 1'
                      maxItems: 1000
                      minItems: 1
                      type: array
                    ports:
                      description: The destination ports and ICMP types, any of which
                        may match. The default is all traffic.
                      items:
                        properties:
                          endPort:
                            description: The last port of a range.
                            maximum: 65535
                            minimum: 1
                            type: integer
                          port:
                            description: A number or the name of a container port.
                              The default is all ports.
                            x-kubernetes-int-or-string: true
                          protocol:
                            description: The default is TCP.
                            enum:
                            - TCP
                            - UDP
                            - SCTP
                            - ICMP
                            - ICMPv6
                            type: string
                          type:
                            description: The type of an ICMP request. The default
                              is all types.
                            maximum: 255
                            minimum: 0
                            type: integer
                        type: object
                        x-kubernetes-validations:
                        - message: ICMP and ICMPv6 take a type, and the other protocols
                            a port
                          rule: 'has(self.protocol) && (self.protocol == ''ICMP''
                            || self.protocol == ''ICMPv6'') ? !has(self.port) : !has(self.type)'
                        - message: endPort needs a numeric port that is not greater
                          rule: '!has(self.endPort) || has(self.port) && type(self.port)
                            == int && self.port <= self.endPort'
                        - message: port must be from 1 to 65535
                          rule: '!has(self.port) || type(self.port) != int || self.port
                            >= 1 && self.port <= 65535'
                      maxItems: 256
                      minItems: 1
                      type: array
                  type: object
                maxItems: 256
                type: array
              isolate:
                description: The directions in which traffic that no rule allows is
                  dropped. The default is those that have rules. An empty list isolates
                  none.
                items:
                  enum:
                  - Ingress
                  - Egress
                  type: string
                maxItems: 2
                type: array
              namespaceSelector:
                description: Selects the pods' namespaces. The default is all.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          maxLength: 317
                          pattern: ^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$
                          type: string
                        operator:
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          items:
                            maxLength: 63
                            pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                            type: string
                          maxItems: 256
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 64
                    type: array
                  matchLabels:
                    additionalProperties:
                      maxLength: 63
                      pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                      type: string
                    type: object
                type: object
                x-kubernetes-map-type: atomic
              podSelector:
                description: Selects the pods. An empty selector selects all.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          maxLength: 317
                          pattern: ^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$
                          type: string
                        operator:
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          items:
                            maxLength: 63
                            pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                            type: string
                          maxItems: 256
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 64
                    type: array
                  matchLabels:
                    additionalProperties:
                      maxLength: 63
                      pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                      type: string
                    type: object
                type: object
                x-kubernetes-map-type: atomic
              serviceAccounts:
                description: Selects only pods that run with one of these service
                  accounts.
                items:
                  maxLength: 253
                  pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                  type: string
                maxItems: 256
                minItems: 1
                type: array
            required:
            - podSelector
            type: object
          status:
            description: The observed state, written by Fabric.
            properties:
              conditions:
                description: The condition fabric.cni.dev/Accepted. If it is False,
                  its message names the fields that are not enforced as written.
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      type: string
                    reason:
                      type: string
                    status:
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      type: string
                  required:
                  - type
                  - status
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
  name: egressaddresses.fabric.cni.dev
spec:
  group: fabric.cni.dev
  names:
    categories:
    - fabric
    kind: EgressAddress
    listKind: EgressAddressList
    plural: egressaddresses
    shortNames:
    - fegress
    singular: egressaddress
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.addresses
      name: Addresses
      type: string
    - jsonPath: .status.node
      name: Node
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: An egress IP, which is a fixed source address for traffic from
          the selected pods to destinations outside the cluster.
        properties:
          spec:
            description: The pods and their egress IPs.
            properties:
              addresses:
                description: At most one address of each IP family, from a matching
                  AddressPool. The default is any free address of each family.
                items:
                  maxLength: 45
                  pattern: ^[0-9a-fA-F:.]+$
                  type: string
                maxItems: 2
                type: array
              namespaceSelector:
                description: Selects the pods' namespaces. An empty selector selects
                  all.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          maxLength: 317
                          pattern: ^[A-Za-z0-9][A-Za-z0-9_./-]*$
                          type: string
                        operator:
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          items:
                            maxLength: 63
                            pattern: ^[A-Za-z0-9_.-]*$
                            type: string
                          maxItems: 256
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 64
                    type: array
                  matchLabels:
                    additionalProperties:
                      maxLength: 63
                      pattern: ^[A-Za-z0-9_.-]*$
                      type: string
                    type: object
                type: object
              podSelector:
                description: Selects pods in these namespaces. The default is all
                  pods.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          maxLength: 317
                          pattern: ^[A-Za-z0-9][A-Za-z0-9_./-]*$
                          type: string
                        operator:
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          items:
                            maxLength: 63
                            pattern: ^[A-Za-z0-9_.-]*$
                            type: string
                          maxItems: 256
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 64
                    type: array
                  matchLabels:
                    additionalProperties:
                      maxLength: 63
                      pattern: ^[A-Za-z0-9_.-]*$
                      type: string
                    type: object
                type: object
            required:
            - namespaceSelector
            type: object
          status:
            description: The observed state, written by Fabric.
            properties:
              addresses:
                description: The assigned egress IPs.
                items:
                  type: string
                type: array
              conditions:
                description: The condition Ready. If it is False, its message names
                  the cause and the remedy.
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      type: string
                    reason:
                      type: string
                    status:
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      type: string
                  required:
                  - type
                  - status
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              node:
                description: The node that announces them, or two with a comma if
                  each has one IP family.
                type: string
              observedGeneration:
                format: int64
                type: integer
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/name: fabric
  name: journals.fabric.cni.dev
spec:
  group: fabric.cni.dev
  names:
    kind: Journal
    listKind: JournalList
    plural: journals
    shortNames:
    - fjr
    singular: journal
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The stream's name.
      jsonPath: .spec.stream
      name: Stream
      type: string
    - description: The sequence number of the last event.
      jsonPath: .spec.last
      name: Last
      type: integer
    - description: Bytes of commits in this object.
      jsonPath: .spec.tailBytes
      name: Tail
      type: integer
    - description: Objects that hold earlier commits.
      jsonPath: .spec.segmentCount
      name: Segments
      type: integer
    - description: The number up to which the newest snapshot goes.
      jsonPath: .spec.snapshot.sequenceNr
      name: Snapshot
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: The head of one of the cluster's event streams and its newest
          commits. Written by Fabric only.
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            properties:
              cluster:
                description: Whose stream it is (--cluster-name).
                maxLength: 253
                minLength: 1
                type: string
              commit:
                description: The id of the last append, WRITER:INCARNATION:COUNTER.
                  Who finds its own has been heard.
                maxLength: 512
                type: string
              crc32C:
                description: CRC-32C of stream, last number and commit id.
                format: int64
                maximum: 4294967295
                minimum: 0
                type: integer
              format:
                description: The layout of this object; a version of Fabric that does
                  not know it leaves it alone.
                format: int32
                minimum: 1
                type: integer
              last:
                description: The sequence number of the stream's last event.
                format: int64
                minimum: 0
                type: integer
              previous:
                description: The snapshot before, or a newer one that is still being
                  written.
                properties:
                  crc32C:
                    format: int64
                    maximum: 4294967295
                    minimum: 0
                    type: integer
                  digest:
                    pattern: ^[0-9a-f]{16}$
                    type: string
                  hlc:
                    description: Of the last event that is folded in.
                    pattern: ^[0-9]+\.[0-9]+$
                    type: string
                  manifest:
                    description: The state's type and version.
                    type: string
                  parts:
                    description: How many JournalSnapshot objects it has, JOURNAL.SEQUENCENR.DIGEST.PART.
                    format: int32
                    minimum: 1
                    type: integer
                  sequenceNr:
                    description: The last event that is folded in.
                    format: int64
                    minimum: 1
                    type: integer
                required:
                - sequenceNr
                - manifest
                - hlc
                - crc32C
                - parts
                - digest
                type: object
              pruned:
                description: Events up to this number are gone.
                format: int64
                minimum: 0
                type: integer
              segmentCount:
                description: How many segments there are, for kubectl, which cannot
                  count.
                format: int32
                minimum: 0
                type: integer
              segments:
                description: Where the commits before the tail are, in order and without
                  gaps, in JournalSegment objects named JOURNAL.FIRST.DIGEST.
                items:
                  properties:
                    bytes:
                      description: The size of its commits.
                      format: int32
                      minimum: 1
                      type: integer
                    digest:
                      pattern: ^[0-9a-f]{16}$
                      type: string
                    first:
                      format: int64
                      minimum: 1
                      type: integer
                    last:
                      format: int64
                      minimum: 1
                      type: integer
                  required:
                  - first
                  - last
                  - bytes
                  - digest
                  type: object
                maxItems: 10000
                type: array
                x-kubernetes-list-type: atomic
              snapshot:
                description: The newest snapshot.
                properties:
                  crc32C:
                    format: int64
                    maximum: 4294967295
                    minimum: 0
                    type: integer
                  digest:
                    pattern: ^[0-9a-f]{16}$
                    type: string
                  hlc:
                    description: Of the last event that is folded in.
                    pattern: ^[0-9]+\.[0-9]+$
                    type: string
                  manifest:
                    description: The state's type and version.
                    type: string
                  parts:
                    description: How many JournalSnapshot objects it has, JOURNAL.SEQUENCENR.DIGEST.PART.
                    format: int32
                    minimum: 1
                    type: integer
                  sequenceNr:
                    description: The last event that is folded in.
                    format: int64
                    minimum: 1
                    type: integer
                required:
                - sequenceNr
                - manifest
                - hlc
                - crc32C
                - parts
                - digest
                type: object
              stream:
                description: The stream's real name, KIND/KEY; the object's name holds
                  a hash of it.
                maxLength: 1024
                minLength: 3
                pattern: ^[^/]+/.+$
                type: string
              tail:
                description: The newest commits, at most 16 KiB.
                items:
                  properties:
                    commit:
                      description: The append's id, WRITER:INCARNATION:COUNTER.
                      maxLength: 512
                      type: string
                    events:
                      items:
                        properties:
                          at:
                            description: The writer's wall clock, milliseconds since
                              1970.
                            format: int64
                            type: integer
                          base64:
                            description: Instead of json, where it is no text, or
                              large and larger as text than this.
                            format: byte
                            type: string
                          cause:
                            description: The event that it came of, as SEQUENCENUMBER
                              STREAM.
                            type: string
                          correlation:
                            description: What the event was asked for with.
                            type: string
                          crc32C:
                            description: CRC-32C of the event with all that belongs
                              to it.
                            format: int64
                            maximum: 4294967295
                            minimum: 0
                            type: integer
                          hlc:
                            description: 'The writer''s hybrid logical clock, MILLISECONDS.COUNTER.
                              A string: as a number it would lose its last digits
                              in readers that know only doubles.'
                            pattern: ^[0-9]+\.[0-9]+$
                            type: string
                          json:
                            description: The event's JSON. A string, because the API
                              server prints JSON anew and a checksum covers every
                              byte.
                            type: string
                          manifest:
                            description: The event's type and version, as in member-up/1.
                            type: string
                          object:
                            description: The Kubernetes object that it is about, as
                              kind, namespace, name, uid and resourceVersion.
                            items:
                              type: string
                            maxItems: 5
                            minItems: 5
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - hlc
                        - at
                        - manifest
                        - crc32C
                        type: object
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                    first:
                      description: The sequence number of the first event; the others
                        follow.
                      format: int64
                      minimum: 1
                      type: integer
                  required:
                  - commit
                  - first
                  - events
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              tailBytes:
                description: The size of the commits in the tail.
                format: int32
                minimum: 0
                type: integer
            required:
            - format
            - cluster
            - stream
            - last
            - commit
            - crc32C
            - pruned
            - segments
            - tail
            type: object
            x-kubernetes-validations:
            - message: a stream only goes on
              rule: self.last >= oldSelf.last && self.pruned >= oldSelf.pruned
            - message: a journal stays its stream's
              rule: self.cluster == oldSelf.cluster && self.stream == oldSelf.stream
        required:
        - spec
        type: object
    served: true
    storage: true
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/name: fabric
  name: journalsegments.fabric.cni.dev
spec:
  group: fabric.cni.dev
  names:
    kind: JournalSegment
    listKind: JournalSegmentList
    plural: journalsegments
    shortNames:
    - fjseg
    singular: journalsegment
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The stream whose it is.
      jsonPath: .spec.stream
      name: Stream
      type: string
    - description: The sequence number of the first event.
      jsonPath: .spec.first
      name: First
      type: integer
    - description: The sequence number of the last event.
      jsonPath: .spec.last
      name: Last
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Commits of an event stream that have left their Journal. Written
          by Fabric only, and never changed.
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            properties:
              after:
                description: The resourceVersion of the Journal that whoever wrote
                  this was about to replace, 0 if there was none. Once the Journal
                  has another one and does not refer to this object, it never will,
                  and the object is deleted.
                maxLength: 40
                type: string
              cluster:
                description: Whose stream it is (--cluster-name).
                maxLength: 253
                minLength: 1
                type: string
              commits:
                description: In order and without gaps. A commit too large for one
                  segment goes on in the next.
                items:
                  properties:
                    commit:
                      description: The append's id, WRITER:INCARNATION:COUNTER.
                      maxLength: 512
                      type: string
                    events:
                      items:
                        properties:
                          at:
                            description: The writer's wall clock, milliseconds since
                              1970.
                            format: int64
                            type: integer
                          base64:
                            description: Instead of json, where it is no text, or
                              large and larger as text than this.
                            format: byte
                            type: string
                          cause:
                            description: The event that it came of, as SEQUENCENUMBER
                              STREAM.
                            type: string
                          correlation:
                            description: What the event was asked for with.
                            type: string
                          crc32C:
                            description: CRC-32C of the event with all that belongs
                              to it.
                            format: int64
                            maximum: 4294967295
                            minimum: 0
                            type: integer
                          hlc:
                            description: 'The writer''s hybrid logical clock, MILLISECONDS.COUNTER.
                              A string: as a number it would lose its last digits
                              in readers that know only doubles.'
                            pattern: ^[0-9]+\.[0-9]+$
                            type: string
                          json:
                            description: The event's JSON. A string, because the API
                              server prints JSON anew and a checksum covers every
                              byte.
                            type: string
                          manifest:
                            description: The event's type and version, as in member-up/1.
                            type: string
                          object:
                            description: The Kubernetes object that it is about, as
                              kind, namespace, name, uid and resourceVersion.
                            items:
                              type: string
                            maxItems: 5
                            minItems: 5
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - hlc
                        - at
                        - manifest
                        - crc32C
                        type: object
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                    first:
                      description: The sequence number of the first event; the others
                        follow.
                      format: int64
                      minimum: 1
                      type: integer
                  required:
                  - commit
                  - first
                  - events
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              first:
                description: The sequence number of its first event.
                format: int64
                minimum: 1
                type: integer
              format:
                description: The layout of this object; a version of Fabric that does
                  not know it leaves it alone.
                format: int32
                minimum: 1
                type: integer
              last:
                description: The sequence number of its last event.
                format: int64
                minimum: 1
                type: integer
              stream:
                description: The stream's real name, KIND/KEY; the object's name holds
                  a hash of it.
                maxLength: 1024
                minLength: 3
                pattern: ^[^/]+/.+$
                type: string
            required:
            - format
            - cluster
            - stream
            - first
            - last
            - after
            - commits
            type: object
            x-kubernetes-validations:
            - message: segments are never changed
              rule: self.first == oldSelf.first && self.last == oldSelf.last && self.after
                == oldSelf.after
        required:
        - spec
        type: object
    served: true
    storage: true
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/name: fabric
  name: journalsnapshots.fabric.cni.dev
spec:
  group: fabric.cni.dev
  names:
    kind: JournalSnapshot
    listKind: JournalSnapshotList
    plural: journalsnapshots
    shortNames:
    - fjsnap
    singular: journalsnapshot
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The stream whose it is.
      jsonPath: .spec.stream
      name: Stream
      type: string
    - description: The last event that is folded in.
      jsonPath: .spec.sequenceNr
      name: Number
      type: integer
    - description: Its place among the parts.
      jsonPath: .spec.part
      name: Part
      type: integer
    - description: How many parts there are.
      jsonPath: .spec.parts
      name: Parts
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A part of an event stream's state. Written by Fabric only, and
          never changed.
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            properties:
              after:
                description: The resourceVersion of the Journal that whoever wrote
                  this was about to replace, 0 if there was none. Once the Journal
                  has another one and does not refer to this object, it never will,
                  and the object is deleted.
                maxLength: 40
                type: string
              base64:
                description: Instead of text, where it is none, or large and larger
                  as text than this.
                format: byte
                type: string
              cluster:
                description: Whose stream it is (--cluster-name).
                maxLength: 253
                minLength: 1
                type: string
              format:
                description: The layout of this object; a version of Fabric that does
                  not know it leaves it alone.
                format: int32
                minimum: 1
                type: integer
              part:
                description: Its place among the parts, from 0 on.
                format: int32
                minimum: 0
                type: integer
              parts:
                format: int32
                minimum: 1
                type: integer
              sequenceNr:
                description: The last event that is folded in.
                format: int64
                minimum: 1
                type: integer
              stream:
                description: The stream's real name, KIND/KEY; the object's name holds
                  a hash of it.
                maxLength: 1024
                minLength: 3
                pattern: ^[^/]+/.+$
                type: string
              text:
                description: The part of the state, as text.
                type: string
            required:
            - format
            - cluster
            - stream
            - sequenceNr
            - after
            - part
            - parts
            type: object
            x-kubernetes-validations:
            - message: snapshots are never changed
              rule: self.sequenceNr == oldSelf.sequenceNr && self.part == oldSelf.part
                && self.after == oldSelf.after
        required:
        - spec
        type: object
    served: true
    storage: true
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
  name: networks.fabric.cni.dev
spec:
  group: fabric.cni.dev
  names:
    categories:
    - fabric
    kind: Network
    listKind: NetworkList
    plural: networks
    shortNames:
    - fnet
    singular: network
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.vni
      name: VNI
      type: integer
    - jsonPath: .status.subnets
      name: Subnets
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      priority: 1
      type: string
    - jsonPath: .status.nodes
      name: Nodes
      priority: 1
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A virtual network. Pods join it with the annotation fabric.cni.dev/network,
          or with the key "network" of their CNI configuration.
        properties:
          spec:
            description: The network's settings. The subnets, the VNI and the routing
              are immutable once the status has a VNI.
            properties:
              allowStaticAddresses:
                description: Whether pods may choose their address and MAC. The default
                  is false.
                type: boolean
              namespaceSelector:
                description: Selects the namespaces whose pods may join. An empty
                  selector selects all. The default is none.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          maxLength: 317
                          pattern: ^[A-Za-z0-9][A-Za-z0-9_./-]*$
                          type: string
                        operator:
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          items:
                            maxLength: 63
                            pattern: ^[A-Za-z0-9_.-]*$
                            type: string
                          maxItems: 256
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 64
                    type: array
                  matchLabels:
                    additionalProperties:
                      maxLength: 63
                      pattern: ^[A-Za-z0-9_.-]*$
                      type: string
                    type: object
                type: object
              routed:
                description: Routes between this and all other routed networks. By
                  default the network is isolated.
                type: boolean
              subnets:
                description: At most one subnet of each IP family. Subnets of different
                  networks may overlap, unless both are routed.
                items:
                  properties:
                    blockPrefixLength:
                      description: The prefix length of each node's block. The default
                        is 26, or 120 for IPv6, or the whole subnet if that is smaller.
                      format: int32
                      maximum: 126
                      minimum: 1
                      type: integer
                    cidr:
                      description: ADDRESS/PREFIX with the host bits zero.
                      maxLength: 43
                      pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                      type: string
                    excluded:
                      description: Addresses and CIDRs that are never assigned to
                        a pod.
                      items:
                        maxLength: 43
                        pattern: ^[0-9a-fA-F:.]+(/[0-9]{1,3})?$
                        type: string
                      maxItems: 64
                      type: array
                    gateway:
                      description: The gateway address, which is never assigned to
                        a pod. The default is the subnet's first address.
                      maxLength: 39
                      pattern: ^[0-9a-fA-F:.]+$
                      type: string
                  required:
                  - cidr
                  type: object
                maxItems: 2
                minItems: 1
                type: array
              vni:
                description: The tunnel identifier. The default is the next one that
                  was never assigned.
                format: int64
                maximum: 16777214
                minimum: 1
                type: integer
            required:
            - subnets
            type: object
          status:
            description: The observed state, written by Fabric.
            properties:
              conditions:
                description: The condition Ready. If it is False, its message names
                  the cause and the remedy.
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      type: string
                    reason:
                      type: string
                    status:
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      type: string
                  required:
                  - type
                  - status
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              nodes:
                description: The number of nodes that have addresses of the network.
                  It may be ten seconds old.
                format: int32
                type: integer
              observedGeneration:
                format: int64
                type: integer
              subnets:
                description: The subnets in effect.
                items:
                  type: string
                type: array
              vni:
                description: The network's VNI.
                format: int64
                type: integer
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: a network is immutable; recreate it once no pod uses it
          rule: '!has(oldSelf.status) || !has(oldSelf.status.vni) || self.spec.subnets
            == oldSelf.spec.subnets && (has(self.spec.vni) ? self.spec.vni : 0) ==
            (has(oldSelf.spec.vni) ? oldSelf.spec.vni : 0) && (has(self.spec.routed)
            && self.spec.routed) == (has(oldSelf.spec.routed) && oldSelf.spec.routed)'
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
  name: nodenetworks.fabric.cni.dev
spec:
  group: fabric.cni.dev
  names:
    categories:
    - fabric
    kind: NodeNetwork
    listKind: NodeNetworkList
    plural: nodenetworks
    shortNames:
    - nodenet
    singular: nodenetwork
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.podCIDRs
      name: Pod CIDRs
      type: string
    - jsonPath: .status.vteps
      name: VTEP
      type: string
    - jsonPath: .status.overlay
      name: Overlay
      type: string
    - jsonPath: .status.attachments
      name: Pods
      type: integer
    - jsonPath: .status.peers.up
      name: Peers Up
      type: integer
    - jsonPath: .status.peers.failing
      name: Failing
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.lastUpdated
      name: Heartbeat
      type: date
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.mtu
      name: MTU
      priority: 1
      type: integer
    - jsonPath: .status.agentVersion
      name: Version
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Why
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: The network status of a node, named like the node. Its agent
          writes it on changes, up to 30 s late, and else as a heartbeat. While the
          agent is down, the condition Ready reports that, and all other fields keep
          their last values.
        properties:
          status:
            properties:
              agentVersion:
                type: string
              attachments:
                description: The number of pod interfaces on the node.
                minimum: 0
                type: integer
              conditions:
                description: Ready, ClusterStore, AgentsReachable and Installed; and
                  while they apply, ClusterStoreRebuilt, OptionsAccepted, DirectRouting,
                  BGPEstablished, Encrypted, DomainNames, HistoryArchived, ConnectionPressure,
                  FlowsRefused and PodsLeftBehind.
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      maxLength: 32768
                      type: string
                    reason:
                      maxLength: 1024
                      type: string
                    status:
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      maxLength: 64
                      type: string
                  required:
                  - type
                  - status
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              failingPeers:
                description: The first 20 failing nodes by name, with reason and time.
                items:
                  properties:
                    node:
                      type: string
                    reason:
                      type: string
                    since:
                      format: date-time
                      type: string
                    vtep:
                      type: string
                  required:
                  - node
                  - reason
                  type: object
                maxItems: 20
                type: array
              lastUpdated:
                description: The agent's last write. It writes every minute; beyond
                  600 nodes less often, down to every 500 s with 5,000.
                format: date-time
                type: string
              mtu:
                description: The pods' MTU in bytes.
                maximum: 65535
                minimum: 576
                type: integer
              overlay:
                enum:
                - vxlan
                - geneve
                - gre
                type: string
              peers:
                description: The number of other nodes in each membership state.
                properties:
                  down:
                    minimum: 0
                    type: integer
                  failing:
                    description: Nodes that are unreachable or down, or whose BFD
                      session is down.
                    minimum: 0
                    type: integer
                  joining:
                    minimum: 0
                    type: integer
                  leaving:
                    minimum: 0
                    type: integer
                  unreachable:
                    minimum: 0
                    type: integer
                  up:
                    minimum: 0
                    type: integer
                type: object
              podCIDRs:
                description: The node's pod CIDRs.
                items:
                  type: string
                maxItems: 2
                type: array
              vteps:
                description: The node's tunnel endpoint addresses.
                items:
                  type: string
                maxItems: 2
                type: array
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
  name: podipclaims.fabric.cni.dev
spec:
  group: fabric.cni.dev
  names:
    categories:
    - fabric
    kind: PodIPClaim
    listKind: PodIPClaimList
    plural: podipclaims
    shortNames:
    - fipclaim
    singular: podipclaim
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.pool
      name: Pool
      type: string
    - jsonPath: .status.addresses
      name: Addresses
      type: string
    - jsonPath: .status.pod
      name: Pod
      type: string
    - jsonPath: .status.node
      name: Node
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .status.waiting.pod
      name: Waiting
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Fixed addresses and a MAC, which one pod at a time has on any
          node.
        properties:
          spec:
            description: The requested addresses. Changes have no effect once they
              are assigned.
            properties:
              addresses:
                description: At most one address of each IP family. The default is
                  any free address of each of the pool's families.
                items:
                  maxLength: 45
                  type: string
                maxItems: 2
                type: array
              pool:
                description: A PodIPPool with spec.allocation Persistent.
                maxLength: 253
                minLength: 1
                type: string
            required:
            - pool
            type: object
          status:
            description: The observed state, written by Fabric.
            properties:
              addresses:
                description: The assigned addresses.
                items:
                  type: string
                type: array
              conditions:
                description: The condition Ready. If it is False, its message names
                  the cause and the remedy.
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      type: string
                    reason:
                      type: string
                    status:
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      type: string
                  required:
                  - type
                  - status
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              mac:
                description: The MAC of the pod's interface.
                type: string
              node:
                description: That pod's node.
                type: string
              observedGeneration:
                format: int64
                type: integer
              pod:
                description: The pod that has the addresses now.
                type: string
              waiting:
                description: A pod that can't get the addresses yet. Its Events say
                  why.
                properties:
                  lastAttemptTime:
                    description: The time of a recent attempt to attach it.
                    format: date-time
                    type: string
                  node:
                    description: The pod's node.
                    type: string
                  pod:
                    description: The pod's name.
                    type: string
                  uid:
                    description: The pod's uid.
                    type: string
                type: object
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
  name: podippools.fabric.cni.dev
spec:
  group: fabric.cni.dev
  names:
    categories:
    - fabric
    kind: PodIPPool
    listKind: PodIPPoolList
    plural: podippools
    shortNames:
    - fippool
    singular: podippool
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.allocation
      name: Allocation
      type: string
    - jsonPath: .status.subnets
      name: Subnets
      type: string
    - jsonPath: .status.used
      name: Used
      type: integer
    - jsonPath: .status.free
      name: Free
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .status.podsOutside
      name: Outside
      priority: 1
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A range of addresses for the selected pods, instead of their
          nodes' pod CIDRs.
        properties:
          spec:
            description: The addresses, and the pods that get them.
            properties:
              allocation:
                default: Blocks
                description: With Blocks (the default), nodes take blocks of addresses.
                  With Persistent, each address belongs to a PodIPClaim and follows
                  its pod. It can't change.
                enum:
                - Blocks
                - Persistent
                type: string
              allowStaticAddresses:
                description: Whether a pod without a claim may choose its address
                  by an annotation. It needs spec.allocation Persistent. The default
                  is false.
                type: boolean
              autoAssign:
                default: true
                description: Whether selected pods get the pool without asking for
                  it by an annotation or a claim. The default is true.
                type: boolean
              masquerade:
                default: true
                description: Whether traffic that leaves the cluster gets the node's
                  address, as it does by default. If not, your network must route
                  the replies.
                type: boolean
              namespaceSelector:
                description: Selects the namespaces whose pods and claims may use
                  the pool. The default is all.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          maxLength: 317
                          pattern: ^[A-Za-z0-9][A-Za-z0-9_./-]*$
                          type: string
                        operator:
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          items:
                            maxLength: 63
                            pattern: ^[A-Za-z0-9_.-]*$
                            type: string
                          maxItems: 256
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 64
                    type: array
                  matchLabels:
                    additionalProperties:
                      maxLength: 63
                      pattern: ^[A-Za-z0-9_.-]*$
                      type: string
                    type: object
                type: object
              nodeSelector:
                description: Selects the nodes on which pods may use the pool. It
                  does not affect scheduling. The default is all.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          maxLength: 317
                          pattern: ^[A-Za-z0-9][A-Za-z0-9_./-]*$
                          type: string
                        operator:
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          items:
                            maxLength: 63
                            pattern: ^[A-Za-z0-9_.-]*$
                            type: string
                          maxItems: 256
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 64
                    type: array
                  matchLabels:
                    additionalProperties:
                      maxLength: 63
                      pattern: ^[A-Za-z0-9_.-]*$
                      type: string
                    type: object
                type: object
              overflow:
                default: false
                description: Whether selected pods get the pool automatically only
                  when their node's pod CIDR is full. It needs spec.allocation Blocks.
                type: boolean
              podSelector:
                description: Selects the pods that may use the pool. The default is
                  all.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          maxLength: 317
                          pattern: ^[A-Za-z0-9][A-Za-z0-9_./-]*$
                          type: string
                        operator:
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          items:
                            maxLength: 63
                            pattern: ^[A-Za-z0-9_.-]*$
                            type: string
                          maxItems: 256
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 64
                    type: array
                  matchLabels:
                    additionalProperties:
                      maxLength: 63
                      pattern: ^[A-Za-z0-9_.-]*$
                      type: string
                    type: object
                type: object
              priority:
                default: 0
                description: Of several pools that select a pod, the one with the
                  highest priority wins, and then the first by name.
                maximum: 1000000
                minimum: -1000000
                type: integer
              subnets:
                description: The pool's subnets. A pod gets one address of each IP
                  family that is listed. Subnets can be appended, but not changed
                  or removed.
                items:
                  properties:
                    blockPrefixLength:
                      description: The prefix length of the blocks that nodes take.
                        The default is 26, or 120 for IPv6, and longer if that gives
                        fewer than 16 blocks.
                      maximum: 126
                      minimum: 1
                      type: integer
                    cidr:
                      description: The subnet. Its first two addresses, and the last
                        one in IPv4, are reserved.
                      maxLength: 49
                      type: string
                  required:
                  - cidr
                  type: object
                maxItems: 128
                minItems: 1
                type: array
            required:
            - subnets
            type: object
          status:
            description: The observed state, written by Fabric.
            properties:
              conditions:
                description: The condition Ready. If it is False, its message names
                  the cause and the remedy.
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      type: string
                    reason:
                      type: string
                    status:
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      type: string
                  required:
                  - type
                  - status
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              free:
                description: The remaining blocks or addresses of that family.
                format: int64
                type: integer
              observedGeneration:
                format: int64
                type: integer
              podsOutside:
                description: The running pods that would get the pool now, but have
                  other addresses.
                format: int64
                type: integer
              subnets:
                description: The subnets that are in effect.
                items:
                  type: string
                type: array
              used:
                description: The blocks that nodes have, or in a Persistent pool the
                  claimed addresses. It counts the IP family that has fewer left.
                format: int64
                type: integer
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
  name: trafficpolicies.fabric.cni.dev
spec:
  group: fabric.cni.dev
  names:
    categories:
    - fabric
    kind: TrafficPolicy
    listKind: TrafficPolicyList
    plural: trafficpolicies
    shortNames:
    - fpolicy
    singular: trafficpolicy
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.podSelector.matchLabels
      name: Pods
      type: string
    - jsonPath: .status.conditions[?(@.type=="fabric.cni.dev/Accepted")].status
      name: Accepted
      type: string
    - jsonPath: .status.conditions[?(@.type=="fabric.cni.dev/Accepted")].message
      name: Message
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A NetworkPolicy that can also deny, and can name the API server,
          nodes, service accounts, domain names and ICMP types.
        properties:
          spec:
            description: The pods and their rules.
            properties:
              egress:
                description: Rules for connections from the pods.
                items:
                  properties:
                    action:
                      description: The default is Allow. Deny rules precede the allow
                        rules of all TrafficPolicies and NetworkPolicies.
                      enum:
                      - Allow
                      - Deny
                      type: string
                    ports:
                      description: The destination ports and ICMP types, any of which
                        may match. The default is all traffic.
                      items:
                        properties:
                          endPort:
                            description: The last port of a range.
                            maximum: 65535
                            minimum: 1
                            type: integer
                          port:
                            description: A number or the name of a container port.
                              The default is all ports.
                            x-kubernetes-int-or-string: true
                          protocol:
                            description: The default is TCP.
                            enum:
                            - TCP
                            - UDP
                            - SCTP
                            - ICMP
                            - ICMPv6
                            type: string
                          type:
                            description: The type of an ICMP request. The default
                              is all types.
                            maximum: 255
                            minimum: 0
                            type: integer
                        type: object
                        x-kubernetes-validations:
                        - message: ICMP and ICMPv6 take a type, and the other protocols
                            a port
                          rule: 'has(self.protocol) && (self.protocol == ''ICMP''
                            || self.protocol == ''ICMPv6'') ? !has(self.port) : !has(self.type)'
                        - message: endPort needs a numeric port that is not greater
                          rule: '!has(self.endPort) || has(self.port) && type(self.port)
                            == int && self.port <= self.endPort'
                        - message: port must be from 1 to 65535
                          rule: '!has(self.port) || type(self.port) != int || self.port
                            >= 1 && self.port <= 65535'
                      maxItems: 256
                      minItems: 1
                      type: array
                    to:
                      description: The peers, any of which may match. The default
                        is everyone.
                      items:
                        properties:
                          apiServer:
                            description: The addresses of the API server. It has no
                              fields.
                            type: object
                          domain:
                            description: A domain name, which may have wildcards.
                            maxLength: 254
                            minLength: 1
                            type: string
                          ipBlock:
                            description: Addresses, including those of pods and nodes.
                            properties:
                              cidr:
                                description: An IPv4 or IPv6 block.
                                format: cidr
                                maxLength: 49
                                type: string
                              except:
                                description: Smaller blocks within it that don't match.
                                items:
                                  format: cidr
                                  maxLength: 49
                                  type: string
                                maxItems: 2000
                                type: array
                            required:
                            - cidr
                            type: object
                          namespaceSelector:
                            description: Selects the pods' namespaces. The default
                              is the policy's own.
                            properties:
                              matchExpressions:
                                items:
                                  properties:
                                    key:
                                      maxLength: 317
                                      pattern: ^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$
                                      type: string
                                    operator:
                                      enum:
                                      - In
                                      - NotIn
                                      - Exists
                                      - DoesNotExist
                                      type: string
                                    values:
                                      items:
                                        maxLength: 63
                                        pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                        type: string
                                      maxItems: 256
                                      type: array
                                  required:
                                  - key
                                  - operator
                                  type: object
                                maxItems: 64
                                type: array
                              matchLabels:
                                additionalProperties:
                                  maxLength: 63
                                  pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                  type: string
                                type: object
                            type: object
                            x-kubernetes-map-type: atomic
                          nodeSelector:
                            description: Selects nodes, and with them their hostNetwork
                              pods.
                            properties:
                              matchExpressions:
                                items:
                                  properties:
                                    key:
                                      maxLength: 317
                                      pattern: ^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$
                                      type: string
                                    operator:
                                      enum:
                                      - In
                                      - NotIn
                                      - Exists
                                      - DoesNotExist
                                      type: string
                                    values:
                                      items:
                                        maxLength: 63
                                        pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                        type: string
                                      maxItems: 256
                                      type: array
                                  required:
                                  - key
                                  - operator
                                  type: object
                                maxItems: 64
                                type: array
                              matchLabels:
                                additionalProperties:
                                  maxLength: 63
                                  pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                  type: string
                                type: object
                            type: object
                            x-kubernetes-map-type: atomic
                          outside:
                            description: Addresses that are neither a pod's nor a
                              node's. Without cidr, all of them in both IP families.
                            properties:
                              cidr:
                                description: An IPv4 or IPv6 block.
                                format: cidr
                                maxLength: 49
                                type: string
                              except:
                                description: Smaller blocks within it that don't match.
                                items:
                                  format: cidr
                                  maxLength: 49
                                  type: string
                                maxItems: 2000
                                type: array
                            type: object
                            x-kubernetes-validations:
                            - message: except needs a cidr
                              rule: has(self.cidr) || !has(self.except)
                          podSelector:
                            description: Selects pods.
                            properties:
                              matchExpressions:
                                items:
                                  properties:
                                    key:
                                      maxLength: 317
                                      pattern: ^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$
                                      type: string
                                    operator:
                                      enum:
                                      - In
                                      - NotIn
                                      - Exists
                                      - DoesNotExist
                                      type: string
                                    values:
                                      items:
                                        maxLength: 63
                                        pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                        type: string
                                      maxItems: 256
                                      type: array
                                  required:
                                  - key
                                  - operator
                                  type: object
                                maxItems: 64
                                type: array
                              matchLabels:
                                additionalProperties:
                                  maxLength: 63
                                  pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                  type: string
                                type: object
                            type: object
                            x-kubernetes-map-type: atomic
                          serviceAccounts:
                            description: Selects only pods that run with one of these
                              service accounts.
                            items:
                              maxLength: 253
                              pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                              type: string
                            maxItems: 256
                            minItems: 1
                            type: array
                        type: object
                        x-kubernetes-validations:
                        - message: a peer must either select pods, or have exactly
                            one other field; use several peers
                          rule: '(has(self.podSelector) || has(self.namespaceSelector)
                            || has(self.serviceAccounts) ? 1 : 0) + (has(self.ipBlock)
                            ? 1 : 0) + (has(self.nodeSelector) ? 1 : 0) + (has(self.apiServer)
                            ? 1 : 0) + (has(self.outside) ? 1 : 0) + (has(self.domain)
                            ? 1 : 0) == 1'
                      maxItems: 1000
                      minItems: 1
                      type: array
                  type: object
                  x-kubernetes-validations:
                  - message: only an Allow rule may have a domain
                    rule: '!has(self.action) || self.action != ''Deny'' || !has(self.to)
                      || self.to.all(peer, !has(peer.domain))'
                maxItems: 256
                type: array
              ingress:
                description: Rules for connections to the pods.
                items:
                  properties:
                    action:
                      description: The default is Allow. Deny rules precede the allow
                        rules of all TrafficPolicies and NetworkPolicies.
                      enum:
                      - Allow
                      - Deny
                      type: string
                    from:
                      description: The peers, any of which may match. The default
                        is everyone.
                      items:
                        properties:
                          apiServer:
                            description: The addresses of the API server. It has no
                              fields.
                            type: object
                          ipBlock:
                            description: Addresses, including those of pods and nodes.
                            properties:
                              cidr:
                                description: An IPv4 or IPv6 block.
                                format: cidr
                                maxLength: 49
                                type: string
                              except:
                                description: Smaller blocks within it that don't match.
                                items:
                                  format: cidr
                                  maxLength: 49
                                  type: string
                                maxItems: 2000
                                type: array
                            required:
                            - cidr
                            type: object
                          namespaceSelector:
                            description: Selects the pods' namespaces. The default
                              is the policy's own.
                            properties:
                              matchExpressions:
                                items:
                                  properties:
                                    key:
                                      maxLength: 317
                                      pattern: ^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$
                                      type: string
                                    operator:
                                      enum:
                                      - In
                                      - NotIn
                                      - Exists
                                      - DoesNotExist
                                      type: string
                                    values:
                                      items:
                                        maxLength: 63
                                        pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                        type: string
                                      maxItems: 256
                                      type: array
                                  required:
                                  - key
                                  - operator
                                  type: object
                                maxItems: 64
                                type: array
                              matchLabels:
                                additionalProperties:
                                  maxLength: 63
                                  pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                  type: string
                                type: object
                            type: object
                            x-kubernetes-map-type: atomic
                          nodeSelector:
                            description: Selects nodes, and with them their hostNetwork
                              pods.
                            properties:
                              matchExpressions:
                                items:
                                  properties:
                                    key:
                                      maxLength: 317
                                      pattern: ^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$
                                      type: string
                                    operator:
                                      enum:
                                      - In
                                      - NotIn
                                      - Exists
                                      - DoesNotExist
                                      type: string
                                    values:
                                      items:
                                        maxLength: 63
                                        pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                        type: string
                                      maxItems: 256
                                      type: array
                                  required:
                                  - key
                                  - operator
                                  type: object
                                maxItems: 64
                                type: array
                              matchLabels:
                                additionalProperties:
                                  maxLength: 63
                                  pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                  type: string
                                type: object
                            type: object
                            x-kubernetes-map-type: atomic
                          outside:
                            description: Addresses that are neither a pod's nor a
                              node's. Without cidr, all of them in both IP families.
                            properties:
                              cidr:
                                description: An IPv4 or IPv6 block.
                                format: cidr
                                maxLength: 49
                                type: string
                              except:
                                description: Smaller blocks within it that don't match.
                                items:
                                  format: cidr
                                  maxLength: 49
                                  type: string
                                maxItems: 2000
                                type: array
                            type: object
                            x-kubernetes-validations:
                            - message: except needs a cidr
                              rule: has(self.cidr) || !has(self.except)
                          podSelector:
                            description: Selects pods.
                            properties:
                              matchExpressions:
                                items:
                                  properties:
                                    key:
                                      maxLength: 317
                                      pattern: ^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$
                                      type: string
                                    operator:
                                      enum:
                                      - In
                                      - NotIn
                                      - Exists
                                      - DoesNotExist
                                      type: string
                                    values:
                                      items:
                                        maxLength: 63
                                        pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                        type: string
                                      maxItems: 256
                                      type: array
                                  required:
                                  - key
                                  - operator
                                  type: object
                                maxItems: 64
                                type: array
                              matchLabels:
                                additionalProperties:
                                  maxLength: 63
                                  pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                                  type: string
                                type: object
                            type: object
                            x-kubernetes-map-type: atomic
                          serviceAccounts:
                            description: Selects only pods that run with one of these
                              service accounts.
                            items:
                              maxLength: 253
                              pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                              type: string
                            maxItems: 256
                            minItems: 1
                            type: array
                        type: object
                        x-kubernetes-validations:
                        - message: a peer must either select pods, or have exactly
                            one other field; use several peers
                          rule: '(has(self.podSelector) || has(self.namespaceSelector)
                            || has(self.serviceAccounts) ? 1 : 0) + (has(self.ipBlock)
                            ? 1 : 0) + (has(self.nodeSelector) ? 1 : 0) + (has(self.apiServer)
                            ? 1 : 0) + (has(self.outside) ? 1 : 0) == 1'
                      maxItems: 1000
                      minItems: 1
                      type: array
                    ports:
                      description: The destination ports and ICMP types, any of which
                        may match. The default is all traffic.
                      items:
                        properties:
                          endPort:
                            description: The last port of a range.
                            maximum: 65535
                            minimum: 1
                            type: integer
                          port:
                            description: A number or the name of a container port.
                              The default is all ports.
                            x-kubernetes-int-or-string: true
                          protocol:
                            description: The default is TCP.
                            enum:
                            - TCP
                            - UDP
                            - SCTP
                            - ICMP
                            - ICMPv6
                            type: string
                          type:
                            description: The type of an ICMP request. The default
                              is all types.
                            maximum: 255
                            minimum: 0
                            type: integer
                        type: object
                        x-kubernetes-validations:
                        - message: ICMP and ICMPv6 take a type, and the other protocols
                            a port
                          rule: 'has(self.protocol) && (self.protocol == ''ICMP''
                            || self.protocol == ''ICMPv6'') ? !has(self.port) : !has(self.type)'
                        - message: endPort needs a numeric port that is not greater
                          rule: '!has(self.endPort) || has(self.port) && type(self.port)
                            == int && self.port <= self.endPort'
                        - message: port must be from 1 to 65535
                          rule: '!has(self.port) || type(self.port) != int || self.port
                            >= 1 && self.port <= 65535'
                      maxItems: 256
                      minItems: 1
                      type: array
                  type: object
                maxItems: 256
                type: array
              isolate:
                description: The directions in which traffic that no rule allows is
                  dropped. The default is those that have rules. An empty list isolates
                  none.
                items:
                  enum:
                  - Ingress
                  - Egress
                  type: string
                maxItems: 2
                type: array
              podSelector:
                description: Selects the pods. An empty selector selects all.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          maxLength: 317
                          pattern: ^([a-z0-9][a-z0-9.-]*/)?[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$
                          type: string
                        operator:
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          items:
                            maxLength: 63
                            pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                            type: string
                          maxItems: 256
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    maxItems: 64
                    type: array
                  matchLabels:
                    additionalProperties:
                      maxLength: 63
                      pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$
                      type: string
                    type: object
                type: object
                x-kubernetes-map-type: atomic
              serviceAccounts:
                description: Selects only pods that run with one of these service
                  accounts.
                items:
                  maxLength: 253
                  pattern: ^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$
                  type: string
                maxItems: 256
                minItems: 1
                type: array
            required:
            - podSelector
            type: object
          status:
            description: The observed state, written by Fabric.
            properties:
              conditions:
                description: The condition fabric.cni.dev/Accepted. If it is False,
                  its message names the fields that are not enforced as written.
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      type: string
                    reason:
                      type: string
                    status:
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      type: string
                  required:
                  - type
                  - status
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: fabric-node
  namespace: fabric-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: fabric-node
  namespace: fabric-system
rules:
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - ""
  resourceNames:
  - fabric-remoting
  resources:
  - secrets
  verbs:
  - get
  - patch
- apiGroups:
  - fabric.cni.dev
  resources:
  - journals
  verbs:
  - get
  - list
  - watch
  - create
  - update
- apiGroups:
  - fabric.cni.dev
  resources:
  - journalsegments
  - journalsnapshots
  verbs:
  - get
  - list
  - create
  - delete
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fabric-node
rules:
- apiGroups:
  - ""
  resources:
  - nodes
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - ""
  resources:
  - nodes/status
  verbs:
  - patch
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - ""
  resources:
  - pods/status
  verbs:
  - patch
- apiGroups:
  - apps
  resources:
  - deployments
  - statefulsets
  - daemonsets
  verbs:
  - list
- apiGroups:
  - batch
  resources:
  - cronjobs
  verbs:
  - list
- apiGroups:
  - ""
  resources:
  - namespaces
  verbs:
  - list
  - watch
- apiGroups:
  - networking.k8s.io
  resources:
  - networkpolicies
  verbs:
  - list
  - watch
- apiGroups:
  - policy.networking.k8s.io
  resources:
  - clusternetworkpolicies
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - k8s.cni.cncf.io
  resources:
  - multi-networkpolicies
  - network-attachment-definitions
  verbs:
  - list
  - watch
- apiGroups:
  - fabric.cni.dev
  resources:
  - trafficpolicies
  - clustertrafficpolicies
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - apiextensions.k8s.io
  resources:
  - customresourcedefinitions
  verbs:
  - list
  - watch
- apiGroups:
  - policy.networking.k8s.io
  resources:
  - clusternetworkpolicies/status
  verbs:
  - patch
- apiGroups:
  - fabric.cni.dev
  resources:
  - trafficpolicies/status
  - clustertrafficpolicies/status
  verbs:
  - patch
- apiGroups:
  - ""
  resources:
  - services
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - discovery.k8s.io
  resources:
  - endpointslices
  verbs:
  - list
  - watch
- apiGroups:
  - networking.k8s.io
  resources:
  - servicecidrs
  verbs:
  - list
  - watch
- apiGroups:
  - ""
  resources:
  - events
  verbs:
  - create
  - get
  - patch
- apiGroups:
  - fabric.cni.dev
  resources:
  - networks
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - fabric.cni.dev
  resources:
  - networks/status
  verbs:
  - update
- apiGroups:
  - fabric.cni.dev
  resources:
  - addresspools
  verbs:
  - list
  - watch
- apiGroups:
  - fabric.cni.dev
  resources:
  - addresspools/status
  verbs:
  - patch
- apiGroups:
  - ""
  resources:
  - services/status
  verbs:
  - patch
- apiGroups:
  - fabric.cni.dev
  resources:
  - egressaddresses
  verbs:
  - list
  - watch
- apiGroups:
  - fabric.cni.dev
  resources:
  - egressaddresses/status
  verbs:
  - patch
- apiGroups:
  - fabric.cni.dev
  resources:
  - podippools
  verbs:
  - list
  - watch
  - patch
- apiGroups:
  - fabric.cni.dev
  resources:
  - podipclaims
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - fabric.cni.dev
  resources:
  - podippools/status
  - podipclaims/status
  verbs:
  - patch
- apiGroups:
  - fabric.cni.dev
  resources:
  - bgppeers
  - bgpadvertisements
  verbs:
  - list
  - watch
- apiGroups:
  - fabric.cni.dev
  resources:
  - bgppeers/status
  - bgpadvertisements/status
  verbs:
  - patch
- apiGroups:
  - ""
  resourceNames:
  - kubeadm-config
  - kube-proxy
  - kube-proxy-config
  resources:
  - configmaps
  verbs:
  - get
- apiGroups:
  - ""
  resourceNames:
  - k-vswitch
  resources:
  - configmaps
  verbs:
  - get
- apiGroups:
  - kvswitch.io
  resources:
  - vswitchconfigs
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - k8s.plugin.opnfv.org
  resources:
  - networks
  - providernetworks
  - networkchainings
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - kubernetes.onap.io
  resources:
  - onapnetworks
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - k8s.plugin.opnfv.org
  resources:
  - networks/status
  - providernetworks/status
  - networkchainings/status
  verbs:
  - patch
- apiGroups:
  - kubernetes.onap.io
  resources:
  - onapnetworks/status
  verbs:
  - patch
- apiGroups:
  - fabric.cni.dev
  resources:
  - nodenetworks
  verbs:
  - list
  - watch
  - create
  - delete
- apiGroups:
  - fabric.cni.dev
  resources:
  - nodenetworks/status
  verbs:
  - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
  name: fabric-policy-editor
rules:
- apiGroups:
  - fabric.cni.dev
  resources:
  - trafficpolicies
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
  - delete
  - deletecollection
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    rbac.authorization.k8s.io/aggregate-to-view: "true"
  name: fabric-policy-viewer
rules:
- apiGroups:
  - fabric.cni.dev
  resources:
  - trafficpolicies
  verbs:
  - get
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: fabric-node
  namespace: fabric-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: fabric-node
subjects:
- kind: ServiceAccount
  name: fabric-node
  namespace: fabric-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: fabric-node
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: fabric-node
subjects:
- kind: ServiceAccount
  name: fabric-node
  namespace: fabric-system
---
apiVersion: v1
data:
  fabric.yaml: |
    # The options of docs/reference/options.md. cluster-cidr and service-cidr must be those of the cluster.
    cluster-cidr: 10.244.0.0/16
    cluster-store: kubernetes:?namespace=fabric-system
    datapath-type: netdev
    install-cni-bin: /opt/cni/bin
    install-cni-conf: /etc/cni/net.d
    journal-retention: 7d
    journal-size: 512MiB
    pod-cidr-source: kubernetes
    service-cidr: 10.96.0.0/16
    sysctl-dir: /host/proc/sys
kind: ConfigMap
metadata:
  name: fabric-node
  namespace: fabric-system
---
apiVersion: v1
kind: Secret
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
  name: fabric-remoting
  namespace: fabric-system
type: Opaque
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-authority
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
    name: is-agent
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - ""
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - secrets
      scope: '*'
  validations:
  - expression: size(oldObject.?data.orValue({})) == 0
    message: a Fabric agent may create the certificate authority, but not replace
      it (docs/operate/security.md)
  - expression: |-
      [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
      n.all(k, k in ['managedFields', 'resourceVersion'] || k in o && n[k] == o[k]) && o.all(k, k in ['managedFields', 'resourceVersion'] || k in n)))
      && object.?immutable == oldObject.?immutable
    message: a Fabric agent may not change a Secret's metadata, or make it immutable
  variables:
  - expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
    name: node
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-claims
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
    name: is-agent
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - fabric.cni.dev
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      - DELETE
      resources:
      - podipclaims
      scope: '*'
  validations:
  - expression: |-
      request.operation == 'UPDATE'
      || 'fabric.cni.dev/created-for' in (request.operation == 'CREATE' ? dyn(object) : dyn(oldObject)).metadata.?annotations.orValue({})
    message: a Fabric agent may create and delete only PodIPClaims with the annotation
      fabric.cni.dev/created-for
  - expression: |-
      request.operation != 'UPDATE' || ('fabric.cni.dev/created-for' in oldObject.metadata.?annotations.orValue({})
        || oldObject.metadata.?ownerReferences.orValue([]).exists(r, r.kind in ['Pod', 'StatefulSet'])
      ? object.?spec == oldObject.?spec
        && [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
        n.all(k, k in ["managedFields","resourceVersion","finalizers","annotations","ownerReferences"] || k in o && n[k] == o[k]) && o.all(k, k in ["managedFields","resourceVersion","finalizers","annotations","ownerReferences"] || k in n)))
        && [dyn(object).?metadata.?annotations.orValue({})].all(n, [dyn(oldObject).?metadata.?annotations.orValue({})].all(o,
        n.all(k, k == "fabric.cni.dev/created-for" || k in o && n[k] == o[k]) && o.all(k, k == "fabric.cni.dev/created-for" || k in n)))
        && object.metadata.?finalizers.orValue([]).filter(f, !(f in ["fabric.cni.dev/ip-protection"]))
          == oldObject.metadata.?finalizers.orValue([]).filter(f, !(f in ["fabric.cni.dev/ip-protection"]))
      : object.?spec == oldObject.?spec
        && [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
        n.all(k, k in ["managedFields","resourceVersion","finalizers","annotations"] || k in o && n[k] == o[k]) && o.all(k, k in ["managedFields","resourceVersion","finalizers","annotations"] || k in n)))
        && [dyn(object).?metadata.?annotations.orValue({})].all(n, [dyn(oldObject).?metadata.?annotations.orValue({})].all(o,
        n.all(k, k == "" || k in o && n[k] == o[k]) && o.all(k, k == "" || k in n)))
        && object.metadata.?finalizers.orValue([]).filter(f, !(f in ["fabric.cni.dev/ip-protection"]))
          == oldObject.metadata.?finalizers.orValue([]).filter(f, !(f in ["fabric.cni.dev/ip-protection"])))
    message: a Fabric agent may change only its finalizer on a PodIPClaim, and the
      owner of one that belongs to a pod or a StatefulSet
  variables:
  - expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
    name: node
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-events
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
    name: is-agent
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - ""
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      resources:
      - events
      scope: '*'
  validations:
  - expression: |-
      request.operation != 'CREATE' || object.?source.?component.orValue('') == 'fabric-node' && object.?source.?host.orValue('') == variables.node
      && object.?reportingComponent.orValue('') == 'fabric.cni.dev/fabric-node' && object.?reportingInstance.orValue('') == variables.node
    message: a Fabric agent may create Events only as fabric-node on its own node
  - expression: |-
      request.operation != 'UPDATE' || oldObject.?source.?component.orValue('') == 'fabric-node'
      && dyn(object).all(k, k in ['metadata', 'count', 'lastTimestamp', 'message'] || k in dyn(oldObject) && dyn(object)[k] == dyn(oldObject)[k])
      && [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
      n.all(k, k in ['managedFields', 'resourceVersion'] || k in o && n[k] == o[k]) && o.all(k, k in ['managedFields', 'resourceVersion'] || k in n)))
    message: a Fabric agent may change only the count, time and message of Fabric's
      Events
  variables:
  - expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
    name: node
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-finalizers
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
    name: is-agent
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - fabric.cni.dev
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - networks
      - podippools
      scope: '*'
  validations:
  - expression: |-
      object.?spec == oldObject.?spec
      && [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
      n.all(k, k in ["managedFields","resourceVersion","finalizers","annotations"] || k in o && n[k] == o[k]) && o.all(k, k in ["managedFields","resourceVersion","finalizers","annotations"] || k in n)))
      && [dyn(object).?metadata.?annotations.orValue({})].all(n, [dyn(oldObject).?metadata.?annotations.orValue({})].all(o,
      n.all(k, k == "" || k in o && n[k] == o[k]) && o.all(k, k == "" || k in n)))
      && object.metadata.?finalizers.orValue([]).filter(f, !(f in ["fabric.cni.dev/network","fabric.cni.dev/ip-protection"]))
        == oldObject.metadata.?finalizers.orValue([]).filter(f, !(f in ["fabric.cni.dev/network","fabric.cni.dev/ip-protection"]))
    message: a Fabric agent may change only its finalizer on a Network or a PodIPPool
  variables:
  - expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
    name: node
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-node-network-deletions
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
    name: is-agent
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - fabric.cni.dev
      apiVersions:
      - '*'
      operations:
      - DELETE
      resources:
      - nodenetworks
      scope: '*'
  paramKind:
    apiVersion: v1
    kind: Node
  validations:
  - expression: oldObject.metadata.name != params.metadata.name
    message: a Fabric agent may delete only a NodeNetwork whose Node is gone
  variables:
  - expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
    name: node
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-node-networks
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
    name: is-agent
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - fabric.cni.dev
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      resources:
      - nodenetworks
      - nodenetworks/status
      scope: '*'
  validations:
  - expression: request.operation != 'CREATE' || object.metadata.name == variables.node
    message: a Fabric agent may create only its own NodeNetwork
  - expression: |-
      request.operation != 'UPDATE' || object.metadata.name == variables.node
      || [dyn(object).?status.orValue({})].all(n, [dyn(oldObject).?status.orValue({})].all(o,
      n.all(k, k == 'conditions' || k in o && n[k] == o[k]) && o.all(k, k == 'conditions' || k in n)))
      && object.?status.?conditions.orValue([]).filter(c, c.type != 'Ready') == oldObject.?status.?conditions.orValue([]).filter(c, c.type != 'Ready')
      && object.?status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status != 'True')
    message: a Fabric agent may change another node's NodeNetwork only by marking
      it as not Ready
  variables:
  - expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
    name: node
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-nodes
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
    name: is-agent
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - ""
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - nodes
      - nodes/status
      scope: '*'
  validations:
  - expression: object.metadata.name == variables.node
    message: a Fabric agent may change only its own Node
  - expression: |-
      [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
      n.all(k, k in ['managedFields', 'resourceVersion'] || k in o && n[k] == o[k]) && o.all(k, k in ['managedFields', 'resourceVersion'] || k in n)))
    message: a Fabric agent may not change a Node's metadata
  - expression: |-
      [dyn(object).?spec.orValue({})].all(n, [dyn(oldObject).?spec.orValue({})].all(o,
      n.all(k, k == 'taints' || k in o && n[k] == o[k]) && o.all(k, k == 'taints' || k in n)))
      && object.?spec.?taints.orValue([]).all(t, t in oldObject.?spec.?taints.orValue([]))
      && oldObject.?spec.?taints.orValue([]).all(t, t.key == "" || t in object.?spec.?taints.orValue([]))
    message: a Fabric agent may change a Node's spec only by removing the startup
      taint
  - expression: |-
      [dyn(object).?status.orValue({})].all(n, [dyn(oldObject).?status.orValue({})].all(o,
      n.all(k, k in ['conditions', 'capacity'] || k in o && n[k] == o[k]) && o.all(k, k in ['conditions', 'capacity'] || k in n)))
      && [dyn(object).?status.?capacity.orValue({})].all(n, [dyn(oldObject).?status.?capacity.orValue({})].all(o,
      n.all(k, k.startsWith("ovs-cni.network.kubevirt.io/") || k in o && n[k] == o[k]) && o.all(k, k.startsWith("ovs-cni.network.kubevirt.io/") || k in n)))
      && object.?status.?conditions.orValue([]).filter(c, c.type != 'NetworkUnavailable')
        == oldObject.?status.?conditions.orValue([]).filter(c, c.type != 'NetworkUnavailable')
    message: a Fabric agent may change only the condition NetworkUnavailable and the
      bridge resources in a Node's status
  variables:
  - expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
    name: node
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-ovn4nfv
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
    name: is-agent
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - k8s.plugin.opnfv.org
      - kubernetes.onap.io
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - networks
      - providernetworks
      - networkchainings
      - onapnetworks
      scope: '*'
  validations:
  - expression: |-
      object.?spec == oldObject.?spec
      && [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
      n.all(k, k in ["managedFields","resourceVersion","finalizers","annotations"] || k in o && n[k] == o[k]) && o.all(k, k in ["managedFields","resourceVersion","finalizers","annotations"] || k in n)))
      && [dyn(object).?metadata.?annotations.orValue({})].all(n, [dyn(oldObject).?metadata.?annotations.orValue({})].all(o,
      n.all(k, k == "fabric.cni.dev/vni" || k in o && n[k] == o[k]) && o.all(k, k == "fabric.cni.dev/vni" || k in n)))
      && object.metadata.?finalizers.orValue([]).filter(f, !(f in ["fabric.cni.dev/network","nfnCleanUpNetwork","nfnCleanUpProviderNetwork","nfnCleanUpNetworkChain"]))
        == oldObject.metadata.?finalizers.orValue([]).filter(f, !(f in ["fabric.cni.dev/network","nfnCleanUpNetwork","nfnCleanUpProviderNetwork","nfnCleanUpNetworkChain"]))
    message: a Fabric agent may change only the finalizer and the annotation fabric.cni.dev/vni
      on an object of ovn4nfv
  variables:
  - expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
    name: node
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-pods
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
    name: is-agent
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - ""
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - pods/status
      scope: '*'
  validations:
  - expression: variables.node != '' && oldObject.spec.?nodeName.orValue('') == variables.node
    message: a Fabric agent may change only the pods of its own node
  - expression: |-
      [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
      n.all(k, k in ['managedFields', 'resourceVersion', 'annotations'] || k in o && n[k] == o[k]) && o.all(k, k in ['managedFields', 'resourceVersion', 'annotations'] || k in n)))
      && [dyn(object).?metadata.?annotations.orValue({})].all(n, [dyn(oldObject).?metadata.?annotations.orValue({})].all(o,
      n.all(k, k in ['k8s.v1.cni.cncf.io/network-status', 'k8s.plugin.opnfv.org/ovnInterfaces', 'ovnIfaceList', 'fabric.cni.dev/assigned-ip-pool'] || k in o && n[k] == o[k]) && o.all(k, k in ['k8s.v1.cni.cncf.io/network-status', 'k8s.plugin.opnfv.org/ovnInterfaces', 'ovnIfaceList', 'fabric.cni.dev/assigned-ip-pool'] || k in n)))
      && object.?status == oldObject.?status
    message: a Fabric agent may change only the annotations that list a pod's interfaces
      and its pool
  variables:
  - expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
    name: node
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-policy-status
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
    name: is-agent
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - policy.networking.k8s.io
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - clusternetworkpolicies/status
      scope: '*'
  validations:
  - expression: |-
      object.?status.?conditions.orValue([]).filter(c, c.type != 'fabric.cni.dev/Accepted')
        == oldObject.?status.?conditions.orValue([]).filter(c, c.type != 'fabric.cni.dev/Accepted')
    message: a Fabric agent may change only its own condition of a ClusterNetworkPolicy
  variables:
  - expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
    name: node
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: fabric-services
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username == 'system:serviceaccount:fabric-system:fabric-node'
    name: is-agent
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - ""
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - services/status
      scope: '*'
  validations:
  - expression: |-
      [dyn(object).?metadata.orValue({})].all(n, [dyn(oldObject).?metadata.orValue({})].all(o,
      n.all(k, k in ['managedFields', 'resourceVersion'] || k in o && n[k] == o[k]) && o.all(k, k in ['managedFields', 'resourceVersion'] || k in n)))
      && [dyn(object).?status.orValue({})].all(n, [dyn(oldObject).?status.orValue({})].all(o,
      n.all(k, k == 'loadBalancer' || k in o && n[k] == o[k]) && o.all(k, k == 'loadBalancer' || k in n)))
    message: a Fabric agent may change only a Service's status.loadBalancer
  - expression: object.spec.?loadBalancerClass.orValue('') in ['', 'fabric.cni.dev/load-balancer',
      'io.cilium/bgp-control-plane', 'io.cilium/l2-announcer']
    message: a Fabric agent may not change a Service of another load balancer class
  - expression: object.?status.?loadBalancer.?ingress.orValue([]).all(i, has(i.ip)
      && !has(i.hostname))
    message: a Fabric agent may give a Service only IP addresses
  - expression: |-
      object.?status.?loadBalancer.?ingress.orValue([]).all(i, !has(i.ip)
        || i.ip.matches('^([1-9][0-9]*[.]|[1-9a-f][0-9a-f]{2,3}:)')
        && !i.ip.matches('^(127[.]|169[.]0*254[.]|22[4-9][.]|2[3-5][0-9][.]|fe[89ab].:|ff..:)'))
    message: a Fabric agent may not give a Service a loopback, link-local, multicast
      or reserved address
  variables:
  - expression: request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([''])[0]
    name: node
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-authority
spec:
  policyName: fabric-authority
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-claims
spec:
  policyName: fabric-claims
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-events
spec:
  policyName: fabric-events
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-finalizers
spec:
  policyName: fabric-finalizers
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-node-network-deletions
spec:
  paramRef:
    parameterNotFoundAction: Allow
    selector: {}
  policyName: fabric-node-network-deletions
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-node-networks
spec:
  policyName: fabric-node-networks
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-nodes
spec:
  policyName: fabric-nodes
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-ovn4nfv
spec:
  policyName: fabric-ovn4nfv
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-pods
spec:
  policyName: fabric-pods
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-policy-status
spec:
  policyName: fabric-policy-status
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: fabric-services
spec:
  policyName: fabric-services
  validationActions:
  - Deny
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  labels:
    app.kubernetes.io/name: fabric-node
  name: fabric-node
  namespace: fabric-system
spec:
  minReadySeconds: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: fabric-node
  template:
    metadata:
      labels:
        app.kubernetes.io/name: fabric-node
    spec:
      containers:
      - env:
        - name: FABRIC_CONFIG
          value: /etc/fabric/fabric.yaml
        - name: FABRIC_NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        - name: MALLOC_ARENA_MAX
          value: "1"
        image: fabric:dev
        imagePullPolicy: IfNotPresent
        livenessProbe:
          failureThreshold: 6
          httpGet:
            host: 127.0.0.1
            path: /healthz
            port: 9440
          periodSeconds: 10
          timeoutSeconds: 5
        name: fabric-node
        readinessProbe:
          httpGet:
            host: 127.0.0.1
            path: /readyz
            port: 9440
          periodSeconds: 5
          timeoutSeconds: 3
        resources:
          requests:
            cpu: 100m
            memory: 250Mi
        securityContext:
          capabilities:
            add:
            - NET_ADMIN
            - NET_RAW
            - SYS_ADMIN
            - DAC_OVERRIDE
            drop:
            - ALL
          readOnlyRootFilesystem: true
          seLinuxOptions:
            type: spc_t
          seccompProfile:
            type: RuntimeDefault
        startupProbe:
          failureThreshold: 150
          httpGet:
            host: 127.0.0.1
            path: /startupz
            port: 9440
          periodSeconds: 2
        volumeMounts:
        - mountPath: /etc/fabric
          name: config
          readOnly: true
        - mountPath: /var/run/openvswitch
          mountPropagation: HostToContainer
          name: ovs
        - mountPath: /run/fabric
          mountPropagation: HostToContainer
          name: run
        - mountPath: /var/lib/fabric
          name: state
        - mountPath: /host/proc/sys/net
          name: sysctl
        - mountPath: /opt/cni/bin
          name: cni-bin
        - mountPath: /etc/cni/net.d
          name: cni-conf
        - mountPath: /var/lib/cni/ovs-cni
          name: ovs-cni
        - mountPath: /run/netns
          mountPropagation: HostToContainer
          name: netns
        - mountPath: /tmp
          name: tmp
      dnsPolicy: Default
      enableServiceLinks: false
      hostNetwork: true
      initContainers:
      - args:
        - find-runtime
        - --host
        - /host
        image: fabric:dev
        imagePullPolicy: IfNotPresent
        name: find-runtime
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          seLinuxOptions:
            type: spc_t
          seccompProfile:
            type: RuntimeDefault
        volumeMounts:
        - mountPath: /host
          name: host
          readOnly: true
        - mountPath: /var/lib/fabric
          name: state
        - mountPath: /opt/cni/bin
          name: default-cni-bin
          readOnly: true
        - mountPath: /etc/cni/net.d
          name: default-cni-conf
          readOnly: true
        - mountPath: /tmp
          name: tmp
      nodeSelector:
        kubernetes.io/os: linux
      priorityClassName: system-node-critical
      serviceAccountName: fabric-node
      terminationGracePeriodSeconds: 30
      tolerations:
      - operator: Exists
      volumes:
      - configMap:
          name: fabric-node
        name: config
      - hostPath:
          path: /var/run/openvswitch
          type: DirectoryOrCreate
        name: ovs
      - hostPath:
          path: /run/fabric
          type: DirectoryOrCreate
        name: run
      - hostPath:
          path: /var/lib/fabric
          type: DirectoryOrCreate
        name: state
      - hostPath:
          path: /proc/sys/net
          type: Directory
        name: sysctl
      - hostPath:
          path: /var/lib/fabric/runtime/bin
        name: cni-bin
      - hostPath:
          path: /var/lib/fabric/runtime/conf
        name: cni-conf
      - hostPath:
          path: /var/lib/cni/ovs-cni
          type: DirectoryOrCreate
        name: ovs-cni
      - hostPath:
          path: /run/netns
          type: DirectoryOrCreate
        name: netns
      - hostPath:
          path: /opt/cni/bin
          type: DirectoryOrCreate
        name: default-cni-bin
      - hostPath:
          path: /etc/cni/net.d
          type: DirectoryOrCreate
        name: default-cni-conf
      - hostPath:
          path: /
        name: host
      - emptyDir: {}
        name: tmp
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 10%
    type: RollingUpdate
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  labels:
    app.kubernetes.io/name: fabric-ovs
  name: fabric-ovs
  namespace: fabric-system
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: fabric-ovs
  template:
    metadata:
      labels:
        app.kubernetes.io/name: fabric-ovs
    spec:
      automountServiceAccountToken: false
      containers:
      - args:
        - |
          # containerd 2 leaves a limit of 1,024 files. This is what ovs-ctl sets.
          ulimit -n 65535 2>/dev/null || ulimit -n "$(ulimit -Hn)"
          grep '/run/openvswitch ' /proc/self/mountinfo | cut -d' ' -f3,4 >/tmp/mounted
          # A new machine has no database yet; one of an older version gets the new schema.
          db=/etc/openvswitch/conf.db schema=/usr/share/openvswitch/vswitch.ovsschema
          [ -e "$db" ] || ovsdb-tool create "$db" "$schema"
          [ "$(ovsdb-tool needs-conversion "$db" "$schema")" = no ] || ovsdb-tool convert "$db" "$schema"
          exec ovsdb-server "$db" --remote=punix:/var/run/openvswitch/db.sock --pidfile -vconsole:info -vfile:off
        command:
        - sh
        - -ec
        image: fabric-ovs:dev
        imagePullPolicy: IfNotPresent
        livenessProbe:
          exec:
            command:
            - sh
            - -ec
            - |
              [ "$(grep '/run/openvswitch ' /proc/self/mountinfo | cut -d' ' -f3,4)" = "$(cat /tmp/mounted)" ]
              [ -S /var/run/openvswitch/db.sock ]
          initialDelaySeconds: 10
          periodSeconds: 5
          timeoutSeconds: 30
        name: ovsdb-server
        resources:
          requests:
            cpu: 20m
            memory: 32Mi
        securityContext:
          seLinuxOptions:
            type: spc_t
        volumeMounts:
        - mountPath: /var/run/openvswitch
          mountPropagation: HostToContainer
          name: run
        - mountPath: /etc/openvswitch
          name: database
      - args:
        - |
          # containerd 2 leaves a limit of 1,024 files. This is what ovs-ctl sets.
          ulimit -n 65535 2>/dev/null || ulimit -n "$(ulimit -Hn)"
          grep '/run/openvswitch ' /proc/self/mountinfo | cut -d' ' -f3,4 >/tmp/mounted
          until ovs-vsctl --no-wait --timeout=2 init; do sleep 1; done
          version=$(ovs-vswitchd --version | sed -n 's/.*) //p;q')
          ovs-vsctl --no-wait set Open_vSwitch . "ovs_version=$version"
          # Before 3.4 it locks the whole stack of each thread, and there are more threads than processors.
          case $version in 3.[0-3].*) lock= ;; *) lock=--mlockall ;; esac
          # Only the kernel datapath needs it; where there is no such module, bridges are of the userspace datapath.
          modprobe openvswitch || true
          # After a restart the kernel still has its flows. They stay until the agent has restored the tables and clears the flag, at most 10 s.
          if ip link show ovs-system >/dev/null 2>&1; then
            mark=fabric.cni.dev/flow-restore-wait
            ovs-vsctl --no-wait set Open_vSwitch . other_config:flow-restore-wait=true "external_ids:\"$mark\"=true"
            (sleep 10; ovs-vsctl --no-wait remove Open_vSwitch . other_config flow-restore-wait -- remove Open_vSwitch . external_ids "\"$mark\"") &
          fi
          exec ovs-vswitchd unix:/var/run/openvswitch/db.sock --pidfile $lock -vconsole:info -vfile:off
        command:
        - sh
        - -ec
        env:
        - name: NODE_IP
          valueFrom:
            fieldRef:
              fieldPath: status.hostIP
        - name: OVERLAY_PORT
          value: "4789"
        image: fabric-ovs:dev
        imagePullPolicy: IfNotPresent
        lifecycle:
          postStart:
            exec:
              command:
              - sh
              - -ec
              - |
                set -- $(ip -oneline -4 address show to "$NODE_IP" | awk '$2 != "br-phy" { print $2, $4; exit }')
                [ $# = 2 ] || { echo "no NIC has the address $NODE_IP" >&2; exit 1; }
                card=$1 address=$2
                link=$(ip -oneline link show "$card")
                mac=$(echo "$link" | sed 's|.*link/ether \([^ ]*\).*|\1|')
                mtu=$(echo "$link" | sed 's|.* mtu \([^ ]*\).*|\1|')
                # A new bridge, also if there is one: so it returns when ovs-vswitchd has made all that the database says.
                ovs-vsctl --retry --timeout=60 --if-exists del-br br-phy -- add-br br-phy -- add-port br-phy br-phy-card \
                  -- set Bridge br-phy datapath_type=netdev fail_mode=standalone "other_config:hwaddr=\"$mac\"" \
                  -- set Interface br-phy "mtu_request=$mtu" -- set Interface br-phy-card type=internal "mtu_request=$mtu"
                for port in br-phy br-phy-card; do
                  ip link set "$port" addrgenmode none
                  ip link set "$port" up
                done
                ip address flush dev br-phy
                ip address add "$address" dev br-phy noprefixroute
                ovs-appctl ovs/route/add "$address" br-phy
                nft -f - <<RULES
                table netdev fabric-ovs
                delete table netdev fabric-ovs
                table netdev fabric-ovs {
                  chain from-card {
                    type filter hook ingress device "$card" priority 0
                    ip daddr $NODE_IP udp dport $OVERLAY_PORT fwd to "br-phy-card"
                    arp operation reply dup to "br-phy-card"
                  }
                  chain to-card {
                    type filter hook ingress device "br-phy-card" priority 0
                    fwd to "$card"
                  }
                }
                RULES
          preStop:
            exec:
              command:
              - sh
              - -c
              - |
                nft delete table netdev fabric-ovs
                # They would outlive ovs-vswitchd.
                ip link delete br-phy
                ip link delete br-phy-card
        livenessProbe:
          exec:
            command:
            - sh
            - -ec
            - |
              [ "$(grep '/run/openvswitch ' /proc/self/mountinfo | cut -d' ' -f3,4)" = "$(cat /tmp/mounted)" ]
          failureThreshold: 5
          initialDelaySeconds: 10
          periodSeconds: 5
          timeoutSeconds: 30
        name: ovs-vswitchd
        resources:
          requests:
            cpu: 100m
            memory: 128Mi
        securityContext:
          privileged: true
        volumeMounts:
        - mountPath: /var/run/openvswitch
          mountPropagation: HostToContainer
          name: run
        - mountPath: /lib/modules
          name: modules
          readOnly: true
      enableServiceLinks: false
      hostNetwork: true
      nodeSelector:
        kubernetes.io/os: linux
      priorityClassName: system-node-critical
      tolerations:
      - operator: Exists
      volumes:
      - hostPath:
          path: /var/run/openvswitch
          type: DirectoryOrCreate
        name: run
      - hostPath:
          path: /var/lib/openvswitch
          type: DirectoryOrCreate
        name: database
      - hostPath:
          path: /lib/modules
        name: modules
  updateStrategy:
    type: OnDelete
