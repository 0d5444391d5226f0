{{- $enabled := .Values.flowControl.enabled }}
{{- if eq (toString $enabled) "auto" }}
  {{- $enabled = semverCompare ">=1.29.0-0" .Capabilities.KubeVersion.Version }}
{{- end }}
{{- if $enabled }}
# API Priority and Fairness puts all requests of a service account into one flow, where lease renewals would wait behind the agents' lists.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
metadata:
  name: fabric-leases
spec:
  type: Limited
  limited:
    nominalConcurrencyShares: {{ .Values.flowControl.leaseShares }}
    lendablePercent: 0
    limitResponse:
      type: Queue
      queuing: {queues: 1, handSize: 1, queueLengthLimit: 1000}
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: fabric-leases
spec:
  priorityLevelConfiguration: {name: fabric-leases}
  matchingPrecedence: 1000
  rules:
    - subjects:
        - {kind: ServiceAccount, serviceAccount: {name: fabric-node, namespace: fabric-system}}
      resourceRules:
        - apiGroups: [coordination.k8s.io]
          resources: [leases]
          verbs: [get, create, patch, delete]
          namespaces: ["*"]
---
# The rest of the cluster store stays at the level of other service accounts, but as a flow of its own, apart from the lists of pods and Services.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: fabric-store
spec:
  priorityLevelConfiguration: {name: workload-low}
  matchingPrecedence: 1010
  rules:
    - subjects:
        - {kind: ServiceAccount, serviceAccount: {name: fabric-node, namespace: fabric-system}}
      resourceRules:
        - apiGroups: [coordination.k8s.io, fabric.cni.dev]
          resources: [leases, journals, journalsegments, journalsnapshots]
          verbs: ["*"]
          namespaces: ["*"]
{{- end }}
