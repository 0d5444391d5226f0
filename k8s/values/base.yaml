# The chart's values for k8s/base. The manifests open no metrics port, and people edit their options by hand.
options:
  pod-cidr-source: kubernetes
  cluster-cidr: 10.244.0.0/16
  service-cidr: 10.96.0.0/12
  metrics-address: null
agent:
  restartOnChange: false
