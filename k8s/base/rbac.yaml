# Rendered from charts/fabric/templates/rbac.yaml by make manifests: change it there.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: fabric-node
  namespace: fabric-system
---
# One rule per use.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: fabric-node
rules:
  # Its own pod CIDRs and addresses; on the leader, all nodes.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch]
  # The condition NetworkUnavailable, and Open vSwitch's bridges as capacity (bridge-marker).
  - apiGroups: [""]
    resources: [nodes/status]
    verbs: [patch]
  # A pod's annotations at its ADD, and its uid for the events on it.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch]
  # Which further interfaces a pod has got, in an annotation: metadata goes with the status.
  - apiGroups: [""]
    resources: [pods/status]
    verbs: [patch]
  # The workloads' selectors and pod templates, while fabric what-if evaluates a change, or connections fail.
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [list]
  - apiGroups: [batch]
    resources: [cronjobs]
    verbs: [list]
  # Policies, and the labels that they select by.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [list, watch]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [list, watch]
  - apiGroups: [policy.networking.k8s.io]
    resources: [clusternetworkpolicies]
    verbs: [get, list, watch]
  - apiGroups: [k8s.cni.cncf.io]
    resources: [multi-networkpolicies, network-attachment-definitions]
    verbs: [list, watch]
  - apiGroups: [fabric.cni.dev]
    resources: [trafficpolicies, clustertrafficpolicies]
    verbs: [get, list, watch]
  # When an optional kind is installed. Polling for it would be most of what idle agents ask.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [list, watch]
  # Whether all of a policy is enforced.
  - apiGroups: [policy.networking.k8s.io]
    resources: [clusternetworkpolicies/status]
    verbs: [patch]
  - apiGroups: [fabric.cni.dev]
    resources: [trafficpolicies/status, clustertrafficpolicies/status]
    verbs: [patch]
  # Services and their endpoints, for the Service proxy, LoadBalancer IPs and egress policies.
  - apiGroups: [""]
    resources: [services]
    verbs: [get, list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
  # Which addresses Services have.
  - apiGroups: [networking.k8s.io]
    resources: [servicecidrs]
    verbs: [list, watch]
  # Why a pod could not be attached or its connections fail, and what is wrong with a policy; a repeat reads the event and counts it up.
  - apiGroups: [""]
    resources: [events]
    verbs: [create, get, patch]
  # Virtual networks that the operator asks for; the patch is of the finalizer, which keeps one while pods use it.
  - apiGroups: [fabric.cni.dev]
    resources: [networks]
    verbs: [get, list, watch, patch]
  # Their status.
  - apiGroups: [fabric.cni.dev]
    resources: [networks/status]
    verbs: [update]
  # LoadBalancer IPs.
  - apiGroups: [fabric.cni.dev]
    resources: [addresspools]
    verbs: [list, watch]
  - apiGroups: [fabric.cni.dev]
    resources: [addresspools/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [services/status]
    verbs: [patch]
  # Egress IPs.
  - apiGroups: [fabric.cni.dev]
    resources: [egressaddresses]
    verbs: [list, watch]
  - apiGroups: [fabric.cni.dev]
    resources: [egressaddresses/status]
    verbs: [patch]
  # Pod address pools and fixed addresses. The patch is of the finalizer, and the leader creates the claims of StatefulSets.
  - apiGroups: [fabric.cni.dev]
    resources: [podippools]
    verbs: [list, watch, patch]
  - apiGroups: [fabric.cni.dev]
    resources: [podipclaims]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [fabric.cni.dev]
    resources: [podippools/status, podipclaims/status]
    verbs: [patch]
  # BGP sessions and routes.
  - apiGroups: [fabric.cni.dev]
    resources: [bgppeers, bgpadvertisements]
    verbs: [list, watch]
  - apiGroups: [fabric.cni.dev]
    resources: [bgppeers/status, bgpadvertisements/status]
    verbs: [patch]
  # The pod and Service CIDRs, for the options that are auto.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [kubeadm-config, kube-proxy, kube-proxy-config]
    verbs: [get]
  # k-vswitch's settings, and the nodes that still run it (k-vswitch-peers).
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [k-vswitch]
    verbs: [get]
  - apiGroups: [kvswitch.io]
    resources: [vswitchconfigs]
    verbs: [get, list, watch]
  # Networks that users of ovn4nfv, Nodus and ONAP ask for; the patch is of the finalizer and the annotation with the VNI.
  - apiGroups: [k8s.plugin.opnfv.org]
    resources: [networks, providernetworks, networkchainings]
    verbs: [get, list, watch, patch]
  - apiGroups: [kubernetes.onap.io]
    resources: [onapnetworks]
    verbs: [get, list, watch, patch]
  # Their status.
  - apiGroups: [k8s.plugin.opnfv.org]
    resources: [networks/status, providernetworks/status, networkchainings/status]
    verbs: [patch]
  - apiGroups: [kubernetes.onap.io]
    resources: [onapnetworks/status]
    verbs: [patch]
  # The node's own status object. The leader also marks those of nodes whose agent is down, and deletes restored ones without a Node.
  - apiGroups: [fabric.cni.dev]
    resources: [nodenetworks]
    verbs: [list, watch, create, delete]
  # Its content.
  - apiGroups: [fabric.cni.dev]
    resources: [nodenetworks/status]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: fabric-node
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: fabric-node}
subjects:
  - {kind: ServiceAccount, name: fabric-node, namespace: fabric-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: fabric-node
  namespace: fabric-system
rules:
  # Membership and leader election.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, list, watch, create, patch, delete]
  # The certificate authority for the agents' mutual TLS, which the first agent creates.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [fabric-remoting]
    verbs: [get, patch]
  # The streams' heads with their newest commits; a head is never deleted.
  - apiGroups: [fabric.cni.dev]
    resources: [journals]
    verbs: [get, list, watch, create, update]
  # Older commits and snapshots: written once, deleted when no head refers to them any more.
  - apiGroups: [fabric.cni.dev]
    resources: [journalsegments, journalsnapshots]
    verbs: [get, list, create, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: fabric-node
  namespace: fabric-system
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: fabric-node}
subjects:
  - {kind: ServiceAccount, name: fabric-node, namespace: fabric-system}
