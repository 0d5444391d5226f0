{{- if and (.Values.history).enabled ((.Values.history).questions).enabled }}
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
# For the whole cluster and the web UI, with a ClusterRoleBinding. Only policy test needs create, and it changes nothing.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fabric-cluster-viewer
rules:
  - apiGroups: [history.fabric.cni.dev]
    resources: [agents/proxy]
    verbs: [get, create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fabric-history
rules:
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
  # A team sees nothing from before its namespace was created.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  # The server registers its API by server-side apply, which RBAC can limit to one name. This role owns that object.
  - apiGroups: [apiregistration.k8s.io]
    resources: [apiservices]
    resourceNames: [v1alpha1.history.fabric.cni.dev]
    verbs: [get, create, patch]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [clusterroles]
    resourceNames: [fabric-history]
    verbs: [get]
  # How the API server identifies itself and its users.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [extension-apiserver-authentication]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: fabric-history
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: fabric-history}
subjects:
  - {kind: ServiceAccount, name: fabric-history, namespace: fabric-system}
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
