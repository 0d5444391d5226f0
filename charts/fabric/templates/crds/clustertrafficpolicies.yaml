apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: clustertrafficpolicies.fabric.cni.dev
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.crdSurvivesRollback" (list $ "clustertrafficpolicies.fabric.cni.dev") }}
spec:
  group: fabric.cni.dev
  scope: Cluster
  names:
    kind: ClusterTrafficPolicy
    listKind: ClusterTrafficPolicyList
    plural: clustertrafficpolicies
    singular: clustertrafficpolicy
    shortNames: [fcpolicy]
    categories: [fabric]
  versions:
    {{- include "fabric.trafficPolicy.version" true | nindent 4 }}
