# The objects that AdmissionPolicyTests tries to change.
apiVersion: v1
kind: Pod
metadata: {name: agent, namespace: fabric-system}
spec: {nodeName: node-a, serviceAccountName: fabric-node, containers: [{name: main, image: none}]}
---
apiVersion: v1
kind: Secret
metadata: {name: fabric-remoting, namespace: fabric-system}
data: {authority: b2xk}
---
apiVersion: v1
kind: Service
metadata: {name: ours}
spec: {type: LoadBalancer, ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {name: theirs}
spec: {type: LoadBalancer, loadBalancerClass: example.com/other, ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {name: cilium-l2}
spec: {type: LoadBalancer, loadBalancerClass: io.cilium/l2-announcer, ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {name: cilium-bgp}
spec: {type: LoadBalancer, loadBalancerClass: io.cilium/bgp-control-plane, ports: [{port: 80}]}
---
apiVersion: v1
kind: Event
metadata: {name: ours}
involvedObject: {kind: Pod, name: on-node-a, namespace: default}
source: {component: fabric-node, host: node-a}
---
apiVersion: v1
kind: Event
metadata: {name: kubelets}
involvedObject: {kind: Pod, name: on-node-a, namespace: default}
source: {component: kubelet, host: node-a}
---
apiVersion: fabric.cni.dev/v1alpha1
kind: Network
metadata: {name: blue}
spec: {subnets: [{cidr: 10.9.0.0/16}]}
---
apiVersion: k8s.plugin.opnfv.org/v1alpha1
kind: Network
metadata: {name: lan}
spec: {cniType: ovn4nfv, ipv4Subnets: [{name: v4, subnet: 172.16.33.0/24}]}
---
apiVersion: fabric.cni.dev/v1alpha1
kind: PodIPPool
metadata: {name: databases, finalizers: [example.com/other]}
spec: {allocation: Persistent, subnets: [{cidr: 10.60.0.0/24}]}
---
apiVersion: fabric.cni.dev/v1alpha1
kind: PodIPClaim
metadata: {name: users, finalizers: [example.com/other]}
spec: {pool: databases}
---
apiVersion: fabric.cni.dev/v1alpha1
kind: PodIPClaim
metadata: {name: fabrics, annotations: {fabric.cni.dev/created-for: v1/Pod/a/1}}
spec: {pool: databases}
---
apiVersion: fabric.cni.dev/v1alpha1
kind: NodeNetwork
metadata: {name: gone}
---
apiVersion: policy.networking.k8s.io/v1beta1
kind: ClusterNetworkPolicy
metadata: {name: all}
