# Rendered from charts/fabric/templates/secret.yaml by make manifests: change it there.
# The agents' own certificate authority. The first agent fills it in; applying this again leaves what is there.
apiVersion: v1
kind: Secret
metadata:
  name: fabric-remoting
  namespace: fabric-system
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
type: Opaque
