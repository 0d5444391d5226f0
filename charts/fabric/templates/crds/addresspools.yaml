apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: addresspools.fabric.cni.dev
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.crdSurvivesRollback" (list $ "addresspools.fabric.cni.dev") }}
spec:
  group: fabric.cni.dev
  scope: Cluster
  names:
    kind: AddressPool
    listKind: AddressPoolList
    plural: addresspools
    singular: addresspool
    shortNames: [fpool]
    categories: [fabric]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        # A list is printed whole; of a path with a wildcard only the first match would be.
        - {name: Addresses, type: string, jsonPath: .spec.addresses}
        - {name: Used, type: integer, jsonPath: .status.used}
        - {name: Free, type: integer, jsonPath: .status.free}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: A pool of LoadBalancer IPs and egress IPs.
          required: [spec]
          properties:
            spec:
              type: object
              description: The addresses and who may use them. A pool that selects only Services, or only EgressAddresses, serves only that kind. Changes do not revoke assigned addresses.
              required: [addresses]
              properties:
                addresses:
                  type: array
                  description: CIDRs, ranges (FIRST-LAST) and single addresses, IPv4 and IPv6. Network and broadcast addresses of these CIDRs and of the nodes' subnets, and the addresses of the nodes' routers and control plane, are never assigned.
                  minItems: 1
                  maxItems: 64
                  items:
                    type: string
                    maxLength: 81
                    pattern: '^[0-9a-fA-F:.]+(/[0-9]{1,3}| *- *[0-9a-fA-F:.]+)?$'
                namespaces:
                  type: array
                  description: Limits the pool to Services in these namespaces. The default is all namespaces.
                  maxItems: 256
                  items:
                    type: string
                    maxLength: 63
                    pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'
                serviceSelector:
                  type: object
                  description: Limits the pool to Services with these labels. The default is all Services.
                  properties:
                    matchLabels:
                      type: object
                      additionalProperties: {type: string}
                    matchExpressions:
                      type: array
                      maxItems: 64
                      items:
                        type: object
                        required: [key, operator]
                        properties:
                          key: {type: string}
                          operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                          values:
                            type: array
                            items: {type: string}
                egressSelector:
                  type: object
                  description: Selects the EgressAddresses that may use the pool. An empty selector selects all.
                  properties:
                    matchLabels:
                      type: object
                      additionalProperties: {type: string}
                    matchExpressions:
                      type: array
                      maxItems: 64
                      items:
                        type: object
                        required: [key, operator]
                        properties:
                          key: {type: string}
                          operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                          values:
                            type: array
                            items: {type: string}
                nodeSelector:
                  type: object
                  description: Selects the nodes that may announce the addresses. The default is all nodes.
                  properties:
                    matchLabels:
                      type: object
                      additionalProperties: {type: string}
                    matchExpressions:
                      type: array
                      maxItems: 64
                      items:
                        type: object
                        required: [key, operator]
                        properties:
                          key: {type: string}
                          operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                          values:
                            type: array
                            items: {type: string}
                interfaces:
                  type: array
                  description: A node announces the addresses on the first of these interfaces whose link is up. The default is the interface whose subnet contains the address.
                  maxItems: 16
                  items:
                    type: string
                    maxLength: 15
                    pattern: '^[^/: ]+$'
                autoAssign:
                  type: boolean
                  description: If false, only objects that request this pool or one of its addresses get an address from it. The default is true.
                priority:
                  type: integer
                  format: int32
                  description: If several pools match, the highest priority is used first, then the first name. The default is 0.
            status:
              type: object
              description: The observed state, written by Fabric.
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                used:
                  type: integer
                  format: int32
                  description: The number of assigned addresses.
                free:
                  type: integer
                  format: int64
                  description: The number of free addresses, without quarantined ones.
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
