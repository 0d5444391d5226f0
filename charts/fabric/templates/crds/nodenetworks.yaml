apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: nodenetworks.fabric.cni.dev
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.crdSurvivesRollback" (list $ "nodenetworks.fabric.cni.dev") }}
spec:
  group: fabric.cni.dev
  scope: Cluster
  names:
    kind: NodeNetwork
    listKind: NodeNetworkList
    plural: nodenetworks
    singular: nodenetwork
    shortNames: [nodenet]
    categories: [fabric]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Pod CIDRs, type: string, jsonPath: .status.podCIDRs}
        - {name: VTEP, type: string, jsonPath: .status.vteps}
        - {name: Overlay, type: string, jsonPath: .status.overlay}
        - {name: Pods, type: integer, jsonPath: .status.attachments}
        - {name: Peers Up, type: integer, jsonPath: .status.peers.up}
        - {name: Failing, type: integer, jsonPath: .status.peers.failing}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Heartbeat, type: date, jsonPath: .status.lastUpdated}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: MTU, type: integer, priority: 1, jsonPath: .status.mtu}
        - {name: Version, type: string, priority: 1, jsonPath: .status.agentVersion}
        - {name: Why, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].message'}
      schema:
        openAPIV3Schema:
          type: object
          description: >-
            The network status of a node, named like the node. Its agent writes it on changes, up to 30 s late, and else as a heartbeat.
            While the agent is down, the condition Ready reports that, and all other fields keep their last values.
          properties:
            status:
              type: object
              properties:
                podCIDRs:
                  type: array
                  maxItems: 2
                  items: {type: string}
                  description: The node's pod CIDRs.
                vteps:
                  type: array
                  maxItems: 2
                  items: {type: string}
                  description: The node's tunnel endpoint addresses.
                overlay:
                  type: string
                  enum: [vxlan, geneve, gre]
                mtu:
                  type: integer
                  minimum: 576
                  maximum: 65535
                  description: The pods' MTU in bytes.
                attachments:
                  type: integer
                  minimum: 0
                  description: The number of pod interfaces on the node.
                agentVersion: {type: string}
                peers:
                  type: object
                  description: The number of other nodes in each membership state.
                  properties:
                    up: {type: integer, minimum: 0}
                    leaving: {type: integer, minimum: 0}
                    joining: {type: integer, minimum: 0}
                    unreachable: {type: integer, minimum: 0}
                    down: {type: integer, minimum: 0}
                    failing:
                      type: integer
                      minimum: 0
                      description: Nodes that are unreachable or down, or whose BFD session is down.
                failingPeers:
                  type: array
                  maxItems: 20
                  description: The first 20 failing nodes by name, with reason and time.
                  items:
                    type: object
                    required: [node, reason]
                    properties:
                      node: {type: string}
                      vtep: {type: string}
                      reason: {type: string}
                      since: {type: string, format: date-time}
                lastUpdated:
                  type: string
                  format: date-time
                  description: The agent's last write. It writes every minute; beyond 600 nodes less often, down to every 500 s with 5,000.
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  description: >-
                    Ready, ClusterStore, AgentsReachable and Installed; and while they apply, ClusterStoreRebuilt, OptionsAccepted,
                    DirectRouting, BGPEstablished, Encrypted, DomainNames, HistoryArchived, ConnectionPressure, FlowsRefused and PodsLeftBehind.
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: {type: string, maxLength: 64}
                      status: {type: string, enum: ["True", "False", Unknown]}
                      reason: {type: string, maxLength: 1024}
                      message: {type: string, maxLength: 32768}
                      lastTransitionTime: {type: string, format: date-time}
