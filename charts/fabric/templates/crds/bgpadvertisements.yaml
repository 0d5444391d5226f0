apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgpadvertisements.fabric.cni.dev
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.crdSurvivesRollback" (list $ "bgpadvertisements.fabric.cni.dev") }}
spec:
  group: fabric.cni.dev
  scope: Cluster
  names:
    kind: BGPAdvertisement
    listKind: BGPAdvertisementList
    plural: bgpadvertisements
    singular: bgpadvertisement
    shortNames: [fadv]
    categories: [fabric]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Advertise, type: string, jsonPath: .spec.advertise}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: The routes that nodes advertise to their BGP peers.
          required: [spec]
          properties:
            spec:
              type: object
              description: The routes and their attributes. If several objects select a route, it gets all their communities and the highest numbers.
              required: [advertise]
              properties:
                advertise:
                  type: array
                  description: The kinds of addresses to advertise.
                  minItems: 1
                  maxItems: 6
                  items: {type: string, enum: [PodCIDR, LoadBalancerIP, ExternalIP, ClusterIP, EgressIP, PodIPPool]}
                nodeSelector:
                  type: object
                  description: Selects the nodes that advertise. The default is all nodes.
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
                peerSelector:
                  type: object
                  description: Selects the BGPPeers that get the routes. The default is all peers.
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
                serviceSelector:
                  type: object
                  description: Selects the Services whose addresses are advertised. The default is all Services.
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
                addressPools:
                  type: array
                  description: Limits LoadBalancer IPs and egress IPs to those of these AddressPools. The default is any address.
                  maxItems: 64
                  items: {type: string, maxLength: 253}
                podIPPools:
                  type: array
                  description: The PodIPPools whose blocks and fixed addresses are advertised. The default is all, if advertise lists PodIPPool.
                  maxItems: 64
                  items: {type: string, maxLength: 253}
                communities:
                  type: array
                  description: Communities (A:B), large communities (A:B:C), or well-known names such as no-export.
                  maxItems: 32
                  items: {type: string, maxLength: 32}
                localPreference:
                  type: integer
                  format: int64
                  description: The local preference, for iBGP peers.
                  minimum: 0
                  maximum: 4294967295
                asPathPrepend:
                  type: integer
                  format: int64
                  description: How often the local AS number is repeated in the path, for eBGP peers.
                  minimum: 0
                  maximum: 10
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
