{{- if (.Values.history).enabled }}
{{- if (.Values.history.questions).enabled }}
# For a team, with a RoleBinding in its namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fabric-namespace-viewer
rules:
  - apiGroups: [history.fabric.cni.dev]
    resources: [questions/proxy]
    verbs: [create]
---
# For the whole cluster and the web UI, with a ClusterRoleBinding. Only what-if needs create, and it changes nothing.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fabric-cluster-viewer
rules:
  - apiGroups: [history.fabric.cni.dev]
    resources: [agents/proxy]
    verbs: [get, create]
---
{{- end }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fabric-history
rules:
{{- if .Values.history.verifyNodes }}
  # Which node a request comes from.
  - apiGroups: [authentication.k8s.io]
    resources: [tokenreviews]
    verbs: [create]
{{- end }}
{{- if (.Values.history.questions).enabled }}
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
  # A team sees nothing from before its namespace was created. The server also notices the deletion of its own.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  # The server registers its API by server-side apply, which RBAC can limit to one name.
  - apiGroups: [apiregistration.k8s.io]
    resources: [apiservices]
    resourceNames: [v1alpha1.history.fabric.cni.dev]
    verbs: [get, create, patch, delete]
  # The owner of that object, which Kubernetes deletes when no server renews it. It never gets a certificate.
  - apiGroups: [certificates.k8s.io]
    resources: [certificatesigningrequests, certificatesigningrequests/status]
    resourceNames: [fabric-history-api]
    verbs: [get, create, patch]
  - apiGroups: [certificates.k8s.io]
    resources: [signers]
    resourceNames: [fabric.cni.dev/history-api]
    verbs: [sign]
  # Its own owner is the Service's address, or this role.
  - apiGroups: [networking.k8s.io]
    resources: [ipaddresses]
    verbs: [get]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [clusterroles]
    resourceNames: [fabric-history]
    verbs: [get]
  # How the API server identifies itself and its users.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [extension-apiserver-authentication]
    verbs: [get]
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: fabric-history
  namespace: fabric-system
rules:
{{- if .Values.history.verifyNodes }}
  # Whether a node's agent is too old to have a token, and before Kubernetes 1.30 the node of a token's pod.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  # Through which agents users are asking.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [fabric-history-readers]
    verbs: [get, patch]
{{- end }}
{{- if .Values.history.createCertificates }}
  # The chart creates them, because with create the server could get any service account's token.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [fabric-history-server, fabric-history-agent]
    verbs: [get, patch]
{{- end }}
{{- if (.Values.history.questions).enabled }}
  - apiGroups: [""]
    resources: [services]
    resourceNames: [fabric-history]
    verbs: [get]
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: fabric-history
  namespace: fabric-system
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: fabric-history}
subjects:
  - {kind: ServiceAccount, name: fabric-history, namespace: fabric-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: fabric-history
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: fabric-history}
subjects:
  - {kind: ServiceAccount, name: fabric-history, namespace: fabric-system}
{{- if .Values.history.verifyNodes }}
---
# kubectl fabric enters the node through which a user asks. Only then may its agent read other nodes' history.
apiVersion: v1
kind: ConfigMap
metadata:
  name: fabric-history-readers
  namespace: fabric-system
{{- end }}
---
# The agents' leader deletes the APIService while the server is down, because it would block the deletion of namespaces.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fabric-node-history
rules:
  - apiGroups: [apiregistration.k8s.io]
    resources: [apiservices]
    resourceNames: [v1alpha1.history.fabric.cni.dev]
    verbs: [get, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: fabric-node-history
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: fabric-node-history}
subjects:
  - {kind: ServiceAccount, name: fabric-node, namespace: fabric-system}
{{- end }}
