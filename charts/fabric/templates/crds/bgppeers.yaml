apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgppeers.fabric.cni.dev
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.crdSurvivesRollback" (list $ "bgppeers.fabric.cni.dev") }}
spec:
  group: fabric.cni.dev
  scope: Cluster
  names:
    kind: BGPPeer
    listKind: BGPPeerList
    plural: bgppeers
    singular: bgppeer
    shortNames: [fpeer]
    categories: [fabric]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Address, type: string, jsonPath: .spec.address}
        - {name: Interface, type: string, priority: 1, jsonPath: .spec.interface}
        - {name: Peer ASN, type: integer, jsonPath: .spec.peerASN}
        - {name: Local ASN, type: integer, jsonPath: .spec.localASN}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: A router with which nodes have a BGP session.
          required: [spec]
          properties:
            spec:
              type: object
              description: The router and the session's settings. Changing a setting other than nodeSelector and receive restarts the sessions.
              required: [localASN]
              x-kubernetes-validations:
                - rule: has(self.address) != has(self.interface)
                  message: give either address, or interface for an unnumbered session
              properties:
                nodeSelector:
                  type: object
                  description: Selects the nodes that peer with the router. The default is all nodes.
                  properties:
                    matchLabels:
                      type: object
                      additionalProperties: {type: string, maxLength: 63, pattern: '^[A-Za-z0-9_.-]*$'}
                    matchExpressions:
                      type: array
                      maxItems: 64
                      items:
                        type: object
                        required: [key, operator]
                        properties:
                          key: {type: string, maxLength: 317, pattern: '^[A-Za-z0-9][A-Za-z0-9_./-]*$'}
                          operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                          values:
                            type: array
                            maxItems: 256
                            items: {type: string, maxLength: 63, pattern: '^[A-Za-z0-9_.-]*$'}
                address:
                  type: string
                  description: The router's IPv4 or IPv6 address.
                  maxLength: 45
                  pattern: '^[0-9a-fA-F:.]+$'
                interface:
                  type: string
                  description: The node's interface to the router, for an unnumbered session. The router must send IPv6 router advertisements there.
                  pattern: '^[A-Za-z][A-Za-z0-9_.-]{0,14}$'
                port:
                  type: integer
                  format: int64
                  description: The router's TCP port. The default is 179.
                  minimum: 1
                  maximum: 65535
                peerASN:
                  type: integer
                  format: int64
                  description: The router's AS number. The default is any other than the local one.
                  minimum: 1
                  maximum: 4294967294
                localASN:
                  type: integer
                  format: int64
                  description: The node's AS number. All peers of a node must have the same one.
                  minimum: 1
                  maximum: 4294967294
                ebgpMultihop:
                  type: integer
                  format: int64
                  description: The TTL for a router that is not on a link of the node.
                  minimum: 2
                  maximum: 255
                holdTimeSeconds:
                  type: integer
                  format: int64
                  description: The hold time. Keepalives are sent three times as often. The default is 90.
                  minimum: 3
                  maximum: 65535
                families:
                  type: array
                  description: The IP families of the routes. The default is that of the address, and both for an unnumbered session.
                  maxItems: 2
                  items: {type: string, enum: [IPv4, IPv6]}
                passwordSecret:
                  type: object
                  description: The Secret in fabric-system that has the TCP MD5 password. The chart's bgp.passwordSecrets must list it.
                  required: [name]
                  properties:
                    name:
                      type: string
                      description: The Secret's name.
                      maxLength: 253
                      pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$'
                    key:
                      type: string
                      description: The password's key. The default is password.
                      maxLength: 253
                      pattern: '^[-._a-zA-Z0-9]+$'
                gracefulRestart:
                  type: object
                  description: Asks the router to keep the node's routes while FRR restarts. An empty object turns it on.
                  properties:
                    restartTimeSeconds:
                      type: integer
                      format: int64
                      description: How long the router keeps them. A node uses the longest time of its peers. The default is 120.
                      minimum: 1
                      maximum: 4095
                bfd:
                  type: object
                  description: Detects a dead node or router by BFD. An empty object turns it on.
                  properties:
                    intervalMilliseconds:
                      type: integer
                      format: int64
                      description: The time between BFD packets. The default is 200.
                      minimum: 10
                      maximum: 60000
                    multiplier:
                      type: integer
                      format: int64
                      description: How many packets must be missing. The default is 3.
                      minimum: 2
                      maximum: 255
                receive:
                  type: array
                  description: The routes that nodes learn from the router. The default is none.
                  maxItems: 256
                  items:
                    type: object
                    required: [prefix]
                    properties:
                      prefix:
                        type: string
                        description: A CIDR.
                        maxLength: 49
                        pattern: '^[0-9a-fA-F:.]+/[0-9]{1,3}$'
                      maxLength:
                        type: integer
                        format: int64
                        description: Also accepts the routes inside the prefix, up to this length.
                        minimum: 0
                        maximum: 128
            status:
              type: object
              description: The observed state, written by Fabric.
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                conditions:
                  type: array
                  description: The condition Ready. If it is False, its message names the cause and the remedy.
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: {type: string}
                      status: {type: string, enum: ["True", "False", Unknown]}
                      reason: {type: string}
                      message: {type: string}
                      lastTransitionTime: {type: string, format: date-time}
