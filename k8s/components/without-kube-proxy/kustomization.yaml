# The agents serve all Services, so that the cluster needs no kube-proxy (docs/guides/services.md). For any of the overlays:
# add "components: [../../components/without-kube-proxy]" to its kustomization.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: daemonset.yaml
