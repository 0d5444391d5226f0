namespace Fabric.Bench;

/// <summary>Objects with the fields that controllers and kubelets give real ones, so that they have a realistic size.</summary>
internal static class ObjectManifests
{
    private const int Images = 45;
    private const string Time = "2026-01-01T00:00:00Z";

    private static readonly string s_hash = new('a', 64);

    public static string Node(string name, string address, string podCidr) => $$"""
        apiVersion: v1
        kind: Node
        metadata:
          name: {{name}}
          labels: {kubernetes.io/hostname: {{name}}, kubernetes.io/os: linux, topology.kubernetes.io/zone: a}
        spec: {podCIDRs: [{{podCidr}}]}
        status:
          addresses: [{type: InternalIP, address: {{address}}}]
          images: [{{string.Join(", ", Enumerable.Range(0, Images).Select(Image))}}]
        """;

    public static string Pod(string ns, string name, string node, string app) => $$$"""
        apiVersion: v1
        kind: Pod
        metadata:
          name: {{{name}}}
          namespace: {{{ns}}}
          labels: {app: {{{app}}}, pod-template-hash: 5d9c7b8f64, version: v1, tier: backend}
          annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9090"}
          ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: {{{app}}}-5d9c7b8f64, uid: {{{Guid.Empty}}}, controller: true}]
        spec:
          nodeName: {{{node}}}
          serviceAccountName: default
          containers:
            - name: main
              image: registry.example/shop/server:v1.2.3
              ports: [{name: http, containerPort: 8080}]
              env: [{name: MODE, value: production}, {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}} }]
              resources: {requests: {cpu: 100m, memory: 128Mi}, limits: {memory: 256Mi}}
              readinessProbe: {httpGet: {path: /ready, port: http}}
              volumeMounts: [{name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}]
          volumes: [{name: token, projected: {sources: [{serviceAccountToken: {path: token}}, {configMap: {name: kube-root-ca.crt}}]}}]
        """;

    public static string PodStatus(string address, string nodeAddress) => $$$"""
        {"status": {"phase": "Running", "podIP": "{{{address}}}", "podIPs": [{"ip": "{{{address}}}"}], "hostIP": "{{{nodeAddress}}}", "startTime": "{{{Time}}}",
          "conditions": [{{{string.Join(", ", ((string[])["Initialized", "Ready", "ContainersReady", "PodScheduled"]).Select(Condition))}}}],
          "containerStatuses": [{"name": "main", "ready": true, "restartCount": 0, "image": "registry.example/shop/server:v1.2.3",
            "imageID": "registry.example/shop/server@sha256:{{{s_hash}}}", "containerID": "containerd://{{{s_hash}}}",
            "state": {"running": {"startedAt": "{{{Time}}}"} } }] } }
        """;

    public static string Namespace(string name, string team) => $$"""
        apiVersion: v1
        kind: Namespace
        metadata: {name: {{name}}, labels: {team: {{team}} } }
        """;

    /// <summary>Lets an application of its namespace in to another one.</summary>
    /// <param name="team">Also lets in the selected application of this team's namespaces; null: of none.</param>
    public static string Policy(string ns, string name, string app, string from, string? team) => $$$"""
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: {{{name}}}, namespace: {{{ns}}} }
        spec:
          podSelector: {matchLabels: {app: {{{app}}} } }
          ingress:
            - ports: [{port: 8080}, {port: 8080, protocol: UDP}]
              from:
                - podSelector: {matchLabels: {app: {{{from}}} } }
                {{{(team is null ? "" : $"- {{namespaceSelector: {{matchLabels: {{team: {team}}}}}, podSelector: {{matchLabels: {{app: {app}}}}}}}")}}}
        """;

    public static string Service(string ns, string app, string clusterIp) => $$"""
        apiVersion: v1
        kind: Service
        metadata: {name: {{app}}, namespace: {{ns}} }
        spec: {clusterIP: {{clusterIp}}, selector: {app: {{app}} }, ports: [{port: 80, targetPort: 8080}]}
        """;

    /// <param name="endpoints">The pod, node and address of each.</param>
    public static string Slice(string ns, string app, string[][] endpoints) => $$"""
        apiVersion: discovery.k8s.io/v1
        kind: EndpointSlice
        metadata: {name: {{app}}, namespace: {{ns}}, labels: {kubernetes.io/service-name: {{app}} } }
        addressType: IPv4
        ports: [{port: 8080}]
        endpoints: [{{string.Join(", ", endpoints.Select(e => Endpoint(ns, e[0], e[1], e[2])))}}]
        """;

    private static string Endpoint(string ns, string pod, string node, string address) =>
        $$"""{addresses: [{{address}}], conditions: {ready: true}, nodeName: {{node}}, targetRef: {kind: Pod, namespace: {{ns}}, name: {{pod}} } }""";

    private static string Image(int number) =>
        $$"""{names: ["registry.example/some/longer/path/image-{{number}}@sha256:{{s_hash}}", "registry.example/image-{{number}}:v1"], sizeBytes: 123456789}""";

    private static string Condition(string type) => $$"""{"type": "{{type}}", "status": "True", "lastTransitionTime": "{{Time}}"}""";
}
