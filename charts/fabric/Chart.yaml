apiVersion: v2
name: fabric
description: A Kubernetes network plugin on Open vSwitch that records why the network changed
type: application
version: 0.2.0
appVersion: 0.2.0
kubeVersion: ">=1.25.0-0"
keywords: [cni, networking, openvswitch]
