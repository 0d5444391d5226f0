# kind's nodes are containers on one kernel, so they get Open vSwitch with the userspace datapath.
options:
  service-cidr: 10.96.0.0/16
  datapath-type: netdev
ovs:
  enabled: true
  userspaceUnderlay: true
