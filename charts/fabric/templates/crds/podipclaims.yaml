apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: podipclaims.fabric.cni.dev
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.crdSurvivesRollback" (list $ "podipclaims.fabric.cni.dev") }}
spec:
  group: fabric.cni.dev
  scope: Namespaced
  names:
    kind: PodIPClaim
    listKind: PodIPClaimList
    plural: podipclaims
    singular: podipclaim
    shortNames: [fipclaim]
    categories: [fabric]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Pool, type: string, jsonPath: .spec.pool}
        - {name: Addresses, type: string, jsonPath: .status.addresses}
        - {name: Pod, type: string, jsonPath: .status.pod}
        - {name: Node, type: string, jsonPath: .status.node}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
        - {name: Waiting, type: string, jsonPath: .status.waiting.pod, priority: 1}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: Fixed addresses and a MAC, which one pod at a time has on any node.
          required: [spec]
          properties:
            spec:
              type: object
              description: The requested addresses. Changes have no effect once they are assigned.
              required: [pool]
              properties:
                pool:
                  type: string
                  description: A PodIPPool with spec.allocation Persistent.
                  minLength: 1
                  maxLength: 253
                addresses:
                  type: array
                  description: At most one address of each IP family. The default is any free address of each of the pool's families.
                  maxItems: 2
                  items: {type: string, maxLength: 45}
            status:
              type: object
              description: The observed state, written by Fabric.
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                addresses:
                  type: array
                  description: The assigned addresses.
                  items: {type: string}
                mac:
                  type: string
                  description: The MAC of the pod's interface.
                pod:
                  type: string
                  description: The pod that has the addresses now.
                node:
                  type: string
                  description: That pod's node.
                waiting:
                  type: object
                  description: A pod that can't get the addresses yet. Its Events say why.
                  properties:
                    pod: {type: string, description: The pod's name.}
                    uid: {type: string, description: The pod's uid.}
                    node: {type: string, description: The pod's node.}
                    lastAttemptTime: {type: string, format: date-time, description: The time of a recent attempt to attach it.}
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
