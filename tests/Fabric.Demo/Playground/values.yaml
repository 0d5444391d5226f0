# The chart's values for the playground.
options:
  pod-cidr-source: kubernetes
  cluster-cidr: 10.244.0.0/16,fd00:244::/56
  # The cluster has no kube-proxy.
  services: all
  # The size of the conntrack table is the whole machine's.
  conntrack-min: "off"
  # So that why also explains failed lookups.
  dns-records: "on"
history:
  enabled: true
  # All nodes share one disk.
  size: 1GiB
