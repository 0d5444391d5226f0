# Rendered from charts/fabric/templates/configmap.yaml by make manifests: change it there.
apiVersion: v1
kind: ConfigMap
metadata:
  name: fabric-node
  namespace: fabric-system
data:
  fabric.yaml: |
    # The options of docs/reference/options.md. cluster-cidr and service-cidr must be those of the cluster.
    cluster-cidr: 10.244.0.0/16
    cluster-store: etcd://etcd.example:2379?ca=/etc/fabric-etcd/ca.crt&cert=/etc/fabric-etcd/tls.crt&key=/etc/fabric-etcd/tls.key
    install-cni-bin: /opt/cni/bin
    install-cni-conf: /etc/cni/net.d
    journal-retention: 7d
    journal-size: 512MiB
    kubernetes: in-cluster
    pod-cidr-source: kubernetes
    service-cidr: 10.96.0.0/12
    sysctl-dir: /host/proc/sys
