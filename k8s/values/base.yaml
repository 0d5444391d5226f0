# The chart's values for k8s/base. The manifests open no metrics port, and people edit their options by hand.
options:
  metrics-address: null
agent:
  restartOnChange: false
