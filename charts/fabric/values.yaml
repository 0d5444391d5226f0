image:
  repository: fabric
  tag: dev
  # Overrides the tag, as in sha256:4f1d….
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Any option of the agent (docs/reference/options.md), except the paths that the DaemonSet mounts.
options:
  cluster-store: "kubernetes:?namespace=fabric-system"
  # auto works where the control plane runs as pods, as with kubeadm, kind and RKE2, and on k3s.
  pod-cidr-source: auto
  cluster-cidr: auto
  service-cidr: auto
  journal-retention: 7d
  journal-size: 512MiB
  metrics-address: ":9441"

# The API server's own address. It is required with options.services=all, because no proxy serves its ClusterIP on a new node.
apiServer:
  host: ""
  port: 6443

etcd:
  # A Secret with ca.crt, tls.crt and tls.key. It is mounted at /etc/fabric-etcd, for an etcd:// cluster store.
  secretName: ""

agent:
  # Enough for 1,000 peers and 250 pods.
  resources:
    requests: {cpu: 100m, memory: 250Mi}
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 1}
  # Restart the agents when an upgrade changes their options.
  restartOnChange: true
  podLabels: {}
  podAnnotations: {}

# Open vSwitch in a DaemonSet of its own, for nodes that don't run it.
ovs:
  enabled: false
  image:
    repository: fabric-ovs
    tag: dev
    digest: ""
    pullPolicy: IfNotPresent
  # Attach the userspace datapath to the node's NIC, for nodes that are containers, as kind's. It needs options.datapath-type=netdev.
  userspaceUnderlay: false
  ovsdbResources:
    requests: {cpu: 20m, memory: 32Mi}
  vswitchdResources:
    requests: {cpu: 100m, memory: 128Mi}

# With options.bgp=frr, FRR runs in a DaemonSet of its own (docs/guides/bgp.md).
bgp:
  image:
    repository: fabric-frr
    tag: dev
    digest: ""
    pullPolicy: IfNotPresent
  resources:
    requests: {cpu: 20m, memory: 64Mi}
  # The Secrets in fabric-system that BGPPeers name. The agents may read only these.
  passwordSecrets: []

# These apply to all DaemonSets. The agent makes nodes ready, so it tolerates every taint.
priorityClassName: system-node-critical
nodeSelector: {kubernetes.io/os: linux}
affinity: {}
tolerations:
  - operator: Exists

# Limits each agent to its own Node and pods, and to the fields that it needs (docs/operate/security.md).
admissionPolicy:
  # auto: on Kubernetes 1.30 and later.
  enabled: auto
  # If not empty, agents can give Services only addresses of these CIDRs. It needs Kubernetes 1.31.
  loadBalancerCidrs: []

monitoring:
  # The labels by which your Prometheus Operator selects the PodMonitor and the PrometheusRule.
  labels: {}
  podMonitor:
    enabled: false
    interval: 30s
  alerts:
    enabled: false
    # The URL at which people can browse this repository. The alerts' links to the manual begin with it.
    manualUrl: ""
  # A ConfigMap for Grafana's dashboard sidecar.
  dashboard:
    enabled: false
    labels: {grafana_dashboard: "1"}

crds:
  # Also install the kinds of ovn4nfv, Nodus and ONAP, such as ProviderNetwork.
  ovn4nfv: false

# Replace the agents by pods that remove Fabric from each node (docs/install/uninstall.md).
uninstall:
  enabled: false
  # Continue although pods are attached. They lose their network.
  force: false
