apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: trafficpolicies.fabric.cni.dev
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.crdSurvivesRollback" (list $ "trafficpolicies.fabric.cni.dev") }}
spec:
  group: fabric.cni.dev
  scope: Namespaced
  names:
    kind: TrafficPolicy
    listKind: TrafficPolicyList
    plural: trafficpolicies
    singular: trafficpolicy
    shortNames: [fpolicy]
    categories: [fabric]
  versions:
    {{- include "fabric.trafficPolicy.version" false | nindent 4 }}
