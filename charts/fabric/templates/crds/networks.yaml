apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: networks.fabric.cni.dev
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.crdSurvivesRollback" (list $ "networks.fabric.cni.dev") }}
spec:
  group: fabric.cni.dev
  scope: Cluster
  names:
    kind: Network
    listKind: NetworkList
    plural: networks
    singular: network
    shortNames: [fnet]
    categories: [fabric]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: VNI, type: integer, jsonPath: .status.vni}
        # A list is printed whole; of a path with a wildcard only the first match would be.
        - {name: Subnets, type: string, jsonPath: .status.subnets}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
        - {name: Nodes, type: integer, priority: 1, jsonPath: .status.nodes}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: A virtual network. Pods join it with the annotation fabric.cni.dev/network, or with the key "network" of their CNI configuration.
          required: [spec]
          x-kubernetes-validations:
            # A rejected spec can be corrected until the network has a VNI.
            - rule: >-
                !has(oldSelf.status) || !has(oldSelf.status.vni) || self.spec.subnets == oldSelf.spec.subnets
                && (has(self.spec.vni) ? self.spec.vni : 0) == (has(oldSelf.spec.vni) ? oldSelf.spec.vni : 0)
                && (has(self.spec.routed) && self.spec.routed) == (has(oldSelf.spec.routed) && oldSelf.spec.routed)
              message: a network is immutable; recreate it once no pod uses it
          properties:
            spec:
              type: object
              description: The network's settings. The subnets, the VNI and the routing are immutable once the status has a VNI.
              required: [subnets]
              properties:
                vni:
                  type: integer
                  format: int64
                  minimum: 1
                  maximum: 16777214
                  description: The tunnel identifier. The default is the next one that was never assigned.
                routed:
                  type: boolean
                  description: Routes between this and all other routed networks. By default the network is isolated.
                namespaceSelector:
                  type: object
                  description: Selects the namespaces whose pods may join. An empty selector selects all. The default is none.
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
                allowStaticAddresses:
                  type: boolean
                  description: Whether pods may choose their address and MAC. The default is false.
                subnets:
                  type: array
                  description: At most one subnet of each IP family. Subnets of different networks may overlap, unless both are routed.
                  minItems: 1
                  maxItems: 2
                  items:
                    type: object
                    required: [cidr]
                    properties:
                      cidr:
                        type: string
                        description: ADDRESS/PREFIX with the host bits zero.
                        maxLength: 43
                        pattern: '^[0-9a-fA-F:.]+/[0-9]{1,3}$'
                      gateway:
                        type: string
                        description: The gateway address, which is never assigned to a pod. The default is the subnet's first address.
                        maxLength: 39
                        pattern: '^[0-9a-fA-F:.]+$'
                      excluded:
                        type: array
                        description: Addresses and CIDRs that are never assigned to a pod.
                        maxItems: 64
                        items:
                          type: string
                          maxLength: 43
                          pattern: '^[0-9a-fA-F:.]+(/[0-9]{1,3})?$'
                      blockPrefixLength:
                        type: integer
                        format: int32
                        minimum: 1
                        maximum: 126
                        description: The prefix length of each node's block. The default is 26, or 120 for IPv6, or the whole subnet if that is smaller.
            status:
              type: object
              description: The observed state, written by Fabric.
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                vni:
                  type: integer
                  format: int64
                  description: The network's VNI.
                subnets:
                  type: array
                  description: The subnets in effect.
                  items: {type: string}
                nodes:
                  type: integer
                  format: int32
                  description: The number of nodes that have addresses of the network. It may be ten seconds old.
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
