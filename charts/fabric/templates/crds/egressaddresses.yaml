apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: egressaddresses.fabric.cni.dev
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.crdSurvivesRollback" (list $ "egressaddresses.fabric.cni.dev") }}
spec:
  group: fabric.cni.dev
  scope: Cluster
  names:
    kind: EgressAddress
    listKind: EgressAddressList
    plural: egressaddresses
    singular: egressaddress
    shortNames: [fegress]
    categories: [fabric]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        # A list is printed whole; of a path with a wildcard only the first match would be.
        - {name: Addresses, type: string, jsonPath: .status.addresses}
        - {name: Node, type: string, jsonPath: .status.node}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: An egress IP, which is a fixed source address for traffic from the selected pods to destinations outside the cluster.
          required: [spec]
          properties:
            spec:
              type: object
              description: The pods and their egress IPs.
              required: [namespaceSelector]
              properties:
                namespaceSelector:
                  type: object
                  description: Selects the pods' namespaces. An empty selector selects all.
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
                  description: Selects pods in these namespaces. The default is all pods.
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
                addresses:
                  type: array
                  description: At most one address of each IP family, from a matching AddressPool. The default is any free address of each family.
                  maxItems: 2
                  items:
                    type: string
                    maxLength: 45
                    pattern: '^[0-9a-fA-F:.]+$'
            status:
              type: object
              description: The observed state, written by Fabric.
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                addresses:
                  type: array
                  description: The assigned egress IPs.
                  items: {type: string}
                node:
                  type: string
                  description: The node that announces them, or two with a comma if each has one IP family.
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
