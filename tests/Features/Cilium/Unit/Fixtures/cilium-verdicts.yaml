# The verdicts of real packets under Cilium 1.17.5 with its Helm defaults: IPv4, two nodes, new connections. CiliumVerdictTests has the parties.
cases:
- case: no policy
  policies: []
  cilium:
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, own-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
- case: no policy, egress
  policies: []
  cilium:
  - {source: [srv], destination: [own-node], ports: [icmp, tcp/8080, tcp/9090], verdict: allow}
  - {source: [srv], destination: [api-server, cli, cli-remote, far-host, lan-host, other-node, robot, two/cli], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [srv], destination: [svc/cli, svc/outside], ports: [tcp/80], verdict: allow}
- case: empty rule
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p1, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{}]}}
  cilium:
  - {source: [own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: empty egress rule
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p3, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, egress: [{}]}}
  cilium:
  - {source: [srv], destination: [own-node], ports: [icmp, tcp/8080, tcp/9090], verdict: deny}
  - {source: [srv], destination: [api-server, cli, cli-remote, far-host, lan-host, other-node, robot, two/cli], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
  - {source: [srv], destination: [svc/cli, svc/outside], ports: [tcp/80], verdict: deny}
- case: empty list of rules
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p5, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: []}}
  cilium:
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, own-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  note: The API server accepts the policy, and Cilium's agent ignores all of it.
- case: empty list of rules with enableDefaultDeny
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p6, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [], enableDefaultDeny: {ingress: true}}}
  cilium:
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, own-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  note: The API server accepts the policy, and Cilium's agent ignores all of it.
- case: egress rule with enableDefaultDeny for ingress
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p7, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, egress: [{toEntities: [all]}], enableDefaultDeny: {ingress: true}}}
  cilium:
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, own-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
- case: egress rule leaves ingress open
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p8, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, egress: [{toEntities: [all]}]}}
  cilium:
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, own-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
- case: empty selector
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p9, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [{}]}]}}
  cilium:
  - {source: [cli, cli-remote, own-node, robot], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, far-host, lan-host, other-node, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: empty peer list with ports
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p11, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [], toPorts: [{ports: [{port: '8080', protocol: TCP}]}]}]}}
  cilium:
  - {source: [own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: ports only
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p13, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{toPorts: [{ports: [{port: '8080', protocol: TCP}]}]}]}}
  cilium:
  - {source: [own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, robot, two/cli], destination: [srv], ports: [tcp/8080], verdict: allow}
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/9090, udp/8080], verdict: deny}
- case: default protocol
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p15, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [{matchLabels: {app: cli}}], toPorts: [{ports: [{port: '8080'}]}]}]}}
  cilium:
  - {source: [own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [cli, cli-remote], destination: [srv], ports: [tcp/8080, udp/8080], verdict: allow}
  - {source: [api-server, far-host, lan-host, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
  - {source: [cli, cli-remote], destination: [srv], ports: [icmp, tcp/9090], verdict: deny}
- case: port 0
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p17, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [{matchLabels: {app: cli}}], toPorts: [{ports: [{port: '0', protocol: TCP}]}]}]}}
  cilium:
  - {source: [own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [cli, cli-remote], destination: [srv], ports: [tcp/8080, tcp/9090], verdict: allow}
  - {source: [api-server, far-host, lan-host, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
  - {source: [cli, cli-remote], destination: [srv], ports: [icmp, udp/8080], verdict: deny}
- case: named port
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p19, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [{matchLabels: {app: cli}}], toPorts: [{ports: [{port: web}]}]}]}}
  cilium:
  - {source: [own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [cli, cli-remote], destination: [srv], ports: [tcp/8080], verdict: allow}
  - {source: [api-server, far-host, lan-host, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
  - {source: [cli, cli-remote], destination: [srv], ports: [icmp, tcp/9090, udp/8080], verdict: deny}
- case: namespace label
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p20, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [{matchLabels: {'k8s:io.cilium.k8s.namespace.labels.team': b}}]}]}}
  cilium:
  - {source: [own-node, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, robot], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: any namespace
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p23, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [{matchLabels: {'any:app': cli}, matchExpressions: [{key: 'k8s:io.kubernetes.pod.namespace', operator: Exists}]}]}]}}
  cilium:
  - {source: [cli, cli-remote, own-node, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, far-host, lan-host, other-node, robot], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: service account
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p24, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [{matchLabels: {io.cilium.k8s.policy.serviceaccount: robot}}]}]}}
  cilium:
  - {source: [own-node, robot], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: cluster name label
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p25, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [{matchLabels: {app: cli, 'k8s:io.cilium.k8s.policy.cluster': default}}]}]}}
  cilium:
  - {source: [cli, cli-remote, own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, far-host, lan-host, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: 'NetworkPolicy: peer by a label that identities omit'
  policies:
  - {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: p27, namespace: default}, spec: {podSelector: {matchLabels: {app: srv}}, policyTypes: [Ingress], ingress: [{from: [{podSelector: {matchLabels: {statefulset.kubernetes.io/pod-name: cli}}}]}]}}
  cilium:
  - {source: [own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: 'NetworkPolicy: subject by a label that identities omit'
  policies:
  - {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: p29, namespace: default}, spec: {podSelector: {matchLabels: {statefulset.kubernetes.io/pod-name: srv}}, policyTypes: [Ingress], ingress: []}}
  cilium:
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, own-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
- case: 'NetworkPolicy: service account label'
  policies:
  - {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: p31, namespace: default}, spec: {podSelector: {matchLabels: {app: srv}}, policyTypes: [Ingress], ingress: [{from: [{podSelector: {matchLabels: {io.cilium.k8s.policy.serviceaccount: robot}}}]}]}}
  cilium:
  - {source: [own-node, robot], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: fromCIDR everything
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p33, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromCIDR: [0.0.0.0/0]}]}}
  cilium:
  - {source: [api-server, far-host, lan-host, own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [cli, cli-remote, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: fromCIDR of pods and nodes
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p35, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromCIDR: [10.0.0.0/8, 172.31.78.0/24]}]}}
  cilium:
  - {source: [api-server, lan-host, own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [cli, cli-remote, far-host, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: toCIDR of pods, Services and nodes
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p37, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, egress: [{toCIDR: [10.0.0.0/8, 172.31.78.0/24]}]}}
  cilium:
  - {source: [srv], destination: [api-server, lan-host], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [srv], destination: [own-node], ports: [icmp, tcp/8080, tcp/9090], verdict: deny}
  - {source: [srv], destination: [cli, cli-remote, far-host, other-node, robot, two/cli], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
  - {source: [srv], destination: [svc/cli, svc/outside], ports: [tcp/80], verdict: deny}
- case: 'NetworkPolicy: ingress ipBlock everything'
  policies:
  - {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: p38, namespace: default}, spec: {podSelector: {matchLabels: {app: srv}}, policyTypes: [Ingress], ingress: [{from: [{ipBlock: {cidr: 0.0.0.0/0}}]}]}}
  cilium:
  - {source: [api-server, far-host, lan-host, own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [cli, cli-remote, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: 'NetworkPolicy: egress ipBlock everything'
  policies:
  - {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: p40, namespace: default}, spec: {podSelector: {matchLabels: {app: srv}}, policyTypes: [Egress], egress: [{to: [{ipBlock: {cidr: 0.0.0.0/0}}]}]}}
  cilium:
  - {source: [srv], destination: [api-server, far-host, lan-host], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [srv], destination: [svc/outside], ports: [tcp/80], verdict: allow}
  - {source: [srv], destination: [own-node], ports: [icmp, tcp/8080, tcp/9090], verdict: deny}
  - {source: [srv], destination: [cli, cli-remote, other-node, robot, two/cli], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
  - {source: [srv], destination: [svc/cli], ports: [tcp/80], verdict: deny}
- case: 'NetworkPolicy: deny all egress'
  policies:
  - {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: p42, namespace: default}, spec: {podSelector: {matchLabels: {app: srv}}, policyTypes: [Egress], egress: []}}
  cilium:
  - {source: [srv], destination: [own-node], ports: [icmp, tcp/8080, tcp/9090], verdict: deny}
  - {source: [srv], destination: [api-server, cli, cli-remote, far-host, lan-host, other-node, robot, two/cli], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
  - {source: [srv], destination: [svc/cli, svc/outside], ports: [tcp/80], verdict: deny}
- case: to world
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p44, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, egress: [{toEntities: [world]}]}}
  cilium:
  - {source: [srv], destination: [api-server, far-host, lan-host], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [srv], destination: [svc/outside], ports: [tcp/80], verdict: allow}
  - {source: [srv], destination: [own-node], ports: [icmp, tcp/8080, tcp/9090], verdict: deny}
  - {source: [srv], destination: [cli, cli-remote, other-node, robot, two/cli], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
  - {source: [srv], destination: [svc/cli], ports: [tcp/80], verdict: deny}
- case: to host
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p48, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, egress: [{toEntities: [host]}]}}
  cilium:
  - {source: [srv], destination: [own-node], ports: [icmp, tcp/8080, tcp/9090], verdict: allow}
  - {source: [srv], destination: [api-server, cli, cli-remote, far-host, lan-host, other-node, robot, two/cli], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
  - {source: [srv], destination: [svc/cli, svc/outside], ports: [tcp/80], verdict: deny}
- case: to remote-node
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p50, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, egress: [{toEntities: [remote-node]}]}}
  cilium:
  - {source: [srv], destination: [other-node], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [srv], destination: [own-node], ports: [icmp, tcp/8080, tcp/9090], verdict: deny}
  - {source: [srv], destination: [api-server, cli, cli-remote, far-host, lan-host, robot, two/cli], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
  - {source: [srv], destination: [svc/cli, svc/outside], ports: [tcp/80], verdict: deny}
- case: to kube-apiserver
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p52, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, egress: [{toEntities: [kube-apiserver]}]}}
  cilium:
  - {source: [srv], destination: [api-server], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [srv], destination: [own-node], ports: [icmp, tcp/8080, tcp/9090], verdict: deny}
  - {source: [srv], destination: [cli, cli-remote, far-host, lan-host, other-node, robot, two/cli], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
  - {source: [srv], destination: [svc/cli, svc/outside], ports: [tcp/80], verdict: deny}
- case: from world
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p54, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEntities: [world]}]}}
  cilium:
  - {source: [api-server, far-host, lan-host, own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [cli, cli-remote, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: from remote-node
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p58, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEntities: [remote-node]}]}}
  cilium:
  - {source: [other-node, own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, cli, cli-remote, far-host, lan-host, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: reserved label as a selector
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p60, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [{matchLabels: {'reserved:remote-node': ''}}]}]}}
  cilium:
  - {source: [other-node, own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, cli, cli-remote, far-host, lan-host, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: deny alone
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p61, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingressDeny: [{fromEndpoints: [{matchLabels: {app: cli}}]}]}}
  cilium:
  - {source: [own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: deny without default deny
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p62, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingressDeny: [{fromEndpoints: [{matchLabels: {app: cli}}], toPorts: [{ports: [{port: '8080', protocol: TCP}]}]}], enableDefaultDeny: {ingress: false}}}
  cilium:
  - {source: [api-server, far-host, lan-host, other-node, own-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [cli, cli-remote], destination: [srv], ports: [icmp, tcp/9090, udp/8080], verdict: allow}
  - {source: [cli, cli-remote], destination: [srv], ports: [tcp/8080], verdict: deny}
- case: deny beats a NetworkPolicy
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p64, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingressDeny: [{fromEndpoints: [{matchLabels: {app: cli}}]}]}}
  - {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: p65, namespace: default}, spec: {podSelector: {matchLabels: {app: srv}}, policyTypes: [Ingress], ingress: [{}]}}
  cilium:
  - {source: [api-server, far-host, lan-host, other-node, own-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [cli, cli-remote], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: deny ports only
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p68, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingressDeny: [{toPorts: [{ports: [{port: '8080', protocol: TCP}]}]}], enableDefaultDeny: {ingress: false}}}
  cilium:
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, own-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, own-node, robot, two/cli], destination: [srv], ports: [tcp/8080], verdict: deny}
- case: deny from host
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p70, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingressDeny: [{fromEntities: [host]}], enableDefaultDeny: {ingress: false}}}
  cilium:
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: deny to CIDR everything
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p72, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, egressDeny: [{toCIDR: [0.0.0.0/0]}], enableDefaultDeny: {egress: false}}}
  cilium:
  - {source: [srv], destination: [own-node], ports: [icmp, tcp/8080, tcp/9090], verdict: allow}
  - {source: [srv], destination: [cli, cli-remote, other-node, robot, two/cli], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [srv], destination: [svc/cli], ports: [tcp/80], verdict: allow}
  - {source: [srv], destination: [api-server, far-host, lan-host], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
  - {source: [srv], destination: [svc/outside], ports: [tcp/80], verdict: deny}
- case: deny to host
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p74, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, egressDeny: [{toEntities: [host]}], enableDefaultDeny: {egress: false}}}
  cilium:
  - {source: [srv], destination: [api-server, cli, cli-remote, far-host, lan-host, other-node, robot, two/cli], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [srv], destination: [svc/cli, svc/outside], ports: [tcp/80], verdict: allow}
  - {source: [srv], destination: [own-node], ports: [icmp, tcp/8080, tcp/9090], verdict: deny}
- case: allow without default deny
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p76, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [{matchLabels: {app: cli}}]}], enableDefaultDeny: {ingress: false}}}
  cilium:
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, own-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
- case: allow without default deny, isolated by another
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p77, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [{matchLabels: {app: cli}}]}], enableDefaultDeny: {ingress: false}}}
  - {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: p78, namespace: default}, spec: {podSelector: {matchLabels: {app: srv}}, policyTypes: [Ingress], ingress: []}}
  cilium:
  - {source: [cli, cli-remote, own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, far-host, lan-host, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: clusterwide selector
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumClusterwideNetworkPolicy, metadata: {name: p81}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [{matchLabels: {app: cli}}]}]}}
  cilium:
  - {source: [cli, cli-remote, own-node, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, far-host, lan-host, other-node, robot], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: clusterwide empty selector
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumClusterwideNetworkPolicy, metadata: {name: p84}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [{}]}]}}
  cilium:
  - {source: [cli, cli-remote, own-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, far-host, lan-host, other-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: clusterwide isolation and a NetworkPolicy
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumClusterwideNetworkPolicy, metadata: {name: p86}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{}]}}
  - {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: p87, namespace: default}, spec: {podSelector: {matchLabels: {app: srv}}, policyTypes: [Ingress], ingress: [{from: [{podSelector: {matchLabels: {app: cli}}}]}]}}
  cilium:
  - {source: [cli, cli-remote, own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, far-host, lan-host, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: subject names another namespace
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p90, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv, 'k8s:io.kubernetes.pod.namespace': two}}, ingress: [{}]}}
  cilium:
  - {source: [own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: fromRequires
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p91, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [{}]}, {fromRequires: [{matchLabels: {app: robot}}]}]}}
  cilium:
  - {source: [own-node, robot], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: toServices with a selector
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p92, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, egress: [{toServices: [{k8sService: {serviceName: cli, namespace: default}}]}]}}
  cilium:
  - {source: [srv], destination: [cli, cli-remote], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [srv], destination: [svc/cli], ports: [tcp/80], verdict: allow}
  - {source: [srv], destination: [own-node], ports: [icmp, tcp/8080, tcp/9090], verdict: deny}
  - {source: [srv], destination: [api-server, far-host, lan-host, other-node, robot, two/cli], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
  - {source: [srv], destination: [svc/outside], ports: [tcp/80], verdict: deny}
- case: toServices without a selector
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p95, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, egress: [{toServices: [{k8sService: {serviceName: outside, namespace: default}}]}]}}
  cilium:
  - {source: [srv], destination: [far-host], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [srv], destination: [svc/outside], ports: [tcp/80], verdict: allow}
  - {source: [srv], destination: [own-node], ports: [icmp, tcp/8080, tcp/9090], verdict: deny}
  - {source: [srv], destination: [api-server, cli, cli-remote, lan-host, other-node, robot, two/cli], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
  - {source: [srv], destination: [svc/cli], ports: [tcp/80], verdict: deny}
- case: toServices of a missing Service
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p96, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, egress: [{toServices: [{k8sService: {serviceName: missing, namespace: default}}]}]}}
  cilium:
  - {source: [srv], destination: [own-node], ports: [icmp, tcp/8080, tcp/9090], verdict: deny}
  - {source: [srv], destination: [api-server, cli, cli-remote, far-host, lan-host, other-node, robot, two/cli], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
  - {source: [srv], destination: [svc/cli, svc/outside], ports: [tcp/80], verdict: deny}
- case: toServices of a missing Service, with ports
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p97, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, egress: [{toServices: [{k8sService: {serviceName: missing, namespace: default}}], toPorts: [{ports: [{port: '8080', protocol: TCP}]}]}]}}
  cilium:
  - {source: [srv], destination: [svc/cli, svc/outside], ports: [tcp/80], verdict: allow}
  - {source: [srv], destination: [api-server, cli, cli-remote, far-host, lan-host, other-node, own-node, robot, two/cli], ports: [tcp/8080], verdict: allow}
  - {source: [srv], destination: [own-node], ports: [icmp, tcp/9090], verdict: deny}
  - {source: [srv], destination: [api-server, cli, cli-remote, far-host, lan-host, other-node, robot, two/cli], ports: [icmp, tcp/9090, udp/8080], verdict: deny}
- case: icmps
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p99, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [{matchLabels: {app: cli}}], icmps: [{fields: [{type: 8}]}]}]}}
  cilium:
  - {source: [cli, cli-remote], destination: [srv], ports: [icmp], verdict: allow}
  - {source: [own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, far-host, lan-host, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
  - {source: [cli, cli-remote], destination: [srv], ports: [tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: icmps of another type
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p100, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [{matchLabels: {app: cli}}], icmps: [{fields: [{type: 13}]}]}]}}
  cilium:
  - {source: [own-node], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: deny}
- case: 'invalid: selector and CIDR in one rule'
  policies:
  - {apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: p101, namespace: default}, spec: {endpointSelector: {matchLabels: {app: srv}}, ingress: [{fromEndpoints: [{matchLabels: {app: cli}}], fromCIDR: [198.51.100.0/24]}]}}
  cilium:
  - {source: [api-server, cli, cli-remote, far-host, lan-host, other-node, own-node, robot, two/cli], destination: [srv], ports: [icmp, tcp/8080, tcp/9090, udp/8080], verdict: allow}
  note: The API server accepts the policy, and Cilium's agent ignores all of it.
