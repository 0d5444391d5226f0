apiVersion: v1
kind: ConfigMap
metadata:
  name: fabric-node
  namespace: fabric-system
data:
  fabric.yaml: |
    # The options of docs/reference/options.md. cluster-cidr and service-cidr must be those of the cluster.
    {{- include "fabric.options" . | nindent 4 }}
