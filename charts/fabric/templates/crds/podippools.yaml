apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: podippools.fabric.cni.dev
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.crdSurvivesRollback" (list $ "podippools.fabric.cni.dev") }}
spec:
  group: fabric.cni.dev
  scope: Cluster
  names:
    kind: PodIPPool
    listKind: PodIPPoolList
    plural: podippools
    singular: podippool
    shortNames: [fippool]
    categories: [fabric]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Allocation, type: string, jsonPath: .spec.allocation}
        - {name: Subnets, type: string, jsonPath: .status.subnets}
        - {name: Used, type: integer, jsonPath: .status.used}
        - {name: Free, type: integer, jsonPath: .status.free}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
        - {name: Outside, type: integer, jsonPath: .status.podsOutside, priority: 1}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: A range of addresses for the selected pods, instead of their nodes' pod CIDRs.
          required: [spec]
          properties:
            spec:
              type: object
              description: The addresses, and the pods that get them.
              required: [subnets]
              properties:
                subnets:
                  type: array
                  description: The pool's subnets. A pod gets one address of each IP family that is listed. Subnets can be appended, but not changed or removed.
                  minItems: 1
                  maxItems: 128
                  items:
                    type: object
                    required: [cidr]
                    properties:
                      cidr:
                        type: string
                        description: The subnet. Its first two addresses, and the last one in IPv4, are reserved.
                        maxLength: 49
                      blockPrefixLength:
                        type: integer
                        description: The prefix length of the blocks that nodes take. The default is 26, or 120 for IPv6, and longer if that gives fewer than 16 blocks.
                        minimum: 1
                        maximum: 126
                allocation:
                  type: string
                  description: With Blocks (the default), nodes take blocks of addresses. With Persistent, each address belongs to a PodIPClaim and follows its pod. It can't change.
                  enum: [Blocks, Persistent]
                  default: Blocks
                namespaceSelector:
                  type: object
                  description: Selects the namespaces whose pods and claims may use the pool. The default is all.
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
                podSelector:
                  type: object
                  description: Selects the pods that may use the pool. The default is all.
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
                nodeSelector:
                  type: object
                  description: Selects the nodes on which pods may use the pool. It does not affect scheduling. The default is all.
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
                autoAssign:
                  type: boolean
                  description: Whether selected pods get the pool without asking for it by an annotation or a claim. The default is true.
                  default: true
                allowStaticAddresses:
                  type: boolean
                  description: Whether a pod without a claim may choose its address by an annotation. It needs spec.allocation Persistent. The default is false.
                overflow:
                  type: boolean
                  description: Whether selected pods get the pool automatically only when their node's pod CIDR is full. It needs spec.allocation Blocks.
                  default: false
                priority:
                  type: integer
                  description: Of several pools that select a pod, the one with the highest priority wins, and then the first by name.
                  minimum: -1000000
                  maximum: 1000000
                  default: 0
                masquerade:
                  type: boolean
                  description: Whether traffic that leaves the cluster gets the node's address, as it does by default. If not, your network must route the replies.
                  default: true
            status:
              type: object
              description: The observed state, written by Fabric.
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                subnets:
                  type: array
                  description: The subnets that are in effect.
                  items: {type: string}
                used:
                  type: integer
                  description: The blocks that nodes have, or in a Persistent pool the claimed addresses. It counts the IP family that has fewer left.
                  format: int64
                free:
                  type: integer
                  description: The remaining blocks or addresses of that family.
                  format: int64
                podsOutside:
                  type: integer
                  description: The running pods that would get the pool now, but have other addresses.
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
