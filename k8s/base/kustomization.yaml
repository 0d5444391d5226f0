apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - namespace.yaml
  - crds/networks.yaml
  - crds/addresspools.yaml
  - crds/egressaddresses.yaml
  - crds/bgppeers.yaml
  - crds/bgpadvertisements.yaml
  - crds/nodenetworks.yaml
  - crds/journals.yaml
  - crds/journalsegments.yaml
  - crds/journalsnapshots.yaml
  - rbac.yaml
  - secret.yaml
  - configmap.yaml
  - daemonset.yaml
