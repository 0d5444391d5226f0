# Values for Talos Linux. docs/install/talos.md has the machine configuration, and the label that the namespace needs.

# Talos has no packages, and its kernel has the datapath built in.
ovs:
  enabled: true

# KubePrism, the load balancer for the API servers that Talos runs on every node. It works without kube-proxy.
apiServer:
  host: 127.0.0.1
  port: 7445
