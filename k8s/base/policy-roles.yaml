# Rendered from charts/fabric/templates/policy-roles.yaml by make manifests: change it there.
# Kubernetes' roles view, edit and admin get the same rights for TrafficPolicies as for NetworkPolicies.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fabric-policy-viewer
  labels:
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [fabric.cni.dev]
    resources: [trafficpolicies]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fabric-policy-editor
  labels:
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
  - apiGroups: [fabric.cni.dev]
    resources: [trafficpolicies]
    verbs: [get, list, watch, create, update, patch, delete, deletecollection]
