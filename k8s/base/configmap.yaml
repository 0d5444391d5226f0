apiVersion: v1
kind: ConfigMap
metadata:
  name: fabric-node
  namespace: fabric-system
data:
  # The options of docs/reference/options.md. The agent refuses unknown keys. The node's name comes from the environment.
  fabric.yaml: |
    cluster-store: "kubernetes:?namespace=fabric-system"
    pod-cidr-source: kubernetes
    # What kube-controller-manager has as --cluster-cidr and kube-apiserver as --service-cluster-ip-range.
    cluster-cidr: 10.244.0.0/16
    service-cidr: 10.96.0.0/12
    # NetworkPolicies and their like are enforced; "network-policy: off" lets everything through.
    # What they drop is logged for namespaces with the annotation fabric.cni.dev/log-drops=true; "log-drops: all" does it for all.
    # How much history each node keeps in its state directory: events older than the one, or beyond the other, are dropped.
    journal-retention: 7d
    journal-size: 512MiB
    # Where the DaemonSet mounts the runtime's directories, wherever they are on the host, and the host's /proc/sys.
    install-cni-bin: /opt/cni/bin
    install-cni-conf: /etc/cni/net.d
    sysctl-dir: /host/proc/sys
