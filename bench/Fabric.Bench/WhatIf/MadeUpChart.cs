using static Fabric.Bench.ClusterLayout;

namespace Fabric.Bench;

/// <summary>A rendered chart for the applications of a <see cref="ClusterLayout"/>, and an upgrade that changes each of its objects.</summary>
/// <remarks>
/// An application has a Deployment, a Service, a NetworkPolicy, a ConfigMap and a ServiceAccount. The upgrade replaces all pods and adds a port for metrics.
/// In each namespace it has three mistakes: a policy loses a client, a Service gets another port, and a policy no longer allows DNS.
/// </remarks>
internal sealed class MadeUpChart(ClusterLayout layout)
{
    public const int ObjectsPerApp = 5;

    private const int Frontend = 0, LosesClient = 1, MovesPort = 2, LosesDns = 3, Shared = 5, UsesShared = 9;

    public static bool HasExternalClients(int app) => Is(app, Frontend);

    public static bool HasExternalServer(int app) => app % 3 == 0;

    /// <summary>An application calls the next two of its namespace. The last one also calls an application of the next namespace.</summary>
    public IEnumerable<int> ServersOf(int app)
    {
        int[] own = [Sibling(app, 1), Sibling(app, 2)];
        return Is(app, UsesShared) ? own.Append((app + 1 + Shared) % layout.Apps) : own;
    }

    /// <summary>The objects that the API server needs for an evaluation.</summary>
    public string Installed(int app) => string.Join("\n---\n", Deployment(app, false), Service(app, false), Policy(app, false));

    /// <summary>The chart of the first applications, as <c>helm template</c> prints it.</summary>
    public string Render(int apps, bool isUpgrade) => string.Concat(
        from app in Enumerable.Range(0, apps)
        from template in new (string Name, string Text)[]
        {
            ("deployment", Deployment(app, isUpgrade)), ("service", Service(app, isUpgrade)), ("networkpolicy", Policy(app, isUpgrade)),
            ("configmap", ConfigMap(app, isUpgrade)), ("serviceaccount", Header("v1", "ServiceAccount", app, isUpgrade)),
        }
        select $"---\n# Source: platform/templates/{template.Name}.yaml\n{template.Text}\n");

    /// <summary>The routes that the upgrade of the first applications breaks.</summary>
    public IEnumerable<string> Breaks(int apps)
    {
        foreach (var app in Enumerable.Range(0, apps))
        {
            var clients = Is(app, LosesClient) ? ClientsOf(app).Take(1) : Is(app, MovesPort) ? ClientsOf(app) : [];
            foreach (var client in clients)
                yield return $"{NameOf(client)} → Service {NameOf(app)} tcp/80";
            if (Is(app, LosesDns))
                yield return $"{NameOf(app)} → Service kube-system/kube-dns udp/53";
        }

        static string NameOf(int app) => $"{NamespaceOf(app)}/{AppName(app)}";
    }

    private static bool Is(int app, int role) => app % AppsPerNamespace == role;

    private static int Sibling(int app, int distance) => app - app % AppsPerNamespace + (app + distance) % AppsPerNamespace;

    private static string Version(bool isUpgrade) => isUpgrade ? "v2" : "v1";

    private static string Header(string apiVersion, string kind, int app, bool isUpgrade) => $"""
        apiVersion: {apiVersion}
        kind: {kind}
        metadata:
          name: {AppName(app)}
          namespace: {NamespaceOf(app)}
          labels:
            app: {AppName(app)}
            app.kubernetes.io/managed-by: Helm
            helm.sh/chart: platform-{Version(isUpgrade)}
        """;

    private static string Deployment(int app, bool isUpgrade) => $$"""
        {{Header("apps/v1", "Deployment", app, isUpgrade)}}
        spec:
          replicas: {{PodsPerApp}}
          selector:
            matchLabels: {app: {{AppName(app)}} }
          template:
            metadata:
              labels: {app: {{AppName(app)}}, version: {{Version(isUpgrade)}}, tier: backend}
              annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9090"}
            spec:
              serviceAccountName: {{AppName(app)}}
              containers:
                - name: main
                  image: registry.example/shop/server:{{Version(isUpgrade)}}
                  ports: [{name: http, containerPort: 8080}{{(isUpgrade ? ", {name: metrics, containerPort: 9090}" : "")}}]
                  envFrom: [{configMapRef: {name: {{AppName(app)}} } }]
                  resources: {requests: {cpu: 100m, memory: 128Mi}, limits: {memory: 256Mi} }
                  readinessProbe: {httpGet: {path: /ready, port: http} }
                  securityContext: {runAsNonRoot: true, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]} }
        """;

    private static string Service(int app, bool isUpgrade) => $$"""
        {{Header("v1", "Service", app, isUpgrade)}}
        spec:
          {{(HasExternalClients(app) ? "type: NodePort\n  externalTrafficPolicy: Local" : "type: ClusterIP")}}
          selector: {app: {{AppName(app)}} }
          ports:
            - name: http
              port: {{(isUpgrade && Is(app, MovesPort) ? 8000 : 80)}}
              targetPort: http
              {{(HasExternalClients(app) ? $"nodePort: {30000 + app}" : "")}}
            {{(isUpgrade ? "- {name: metrics, port: 9090}" : "")}}
        """;

    private static string ConfigMap(int app, bool isUpgrade) => $"""
        {Header("v1", "ConfigMap", app, isUpgrade)}
        data:
        {string.Join('\n', Enumerable.Range(0, 20).Select(number => $"  SETTING_{number}: value-{number}-{Version(isUpgrade)}"))}
        """;

    private static string Peer(string ns, string app) =>
        $$"""{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{ns}} } }, podSelector: {matchLabels: {app: {{app}} } } }""";

    private static string Peers(IEnumerable<int> apps) => string.Join(", ", apps.Select(app => Peer(NamespaceOf(app), AppName(app))));

    private IEnumerable<int> ClientsOf(int app) => Enumerable.Range(0, layout.Apps).Where(client => ServersOf(client).Contains(app));

    private string Policy(int app, bool isUpgrade) => $$"""
        {{Header("networking.k8s.io/v1", "NetworkPolicy", app, isUpgrade)}}
        spec:
          podSelector:
            matchLabels: {app: {{AppName(app)}} }
          policyTypes: [Ingress, Egress]
          ingress:
            - ports: [{port: 8080}]
              from: [{{Peers(ClientsOf(app).Skip(isUpgrade && Is(app, LosesClient) ? 1 : 0))}}]
            {{(HasExternalClients(app) ? "- {ports: [{port: 8080}], from: [{ipBlock: {cidr: 203.0.113.0/24}}]}" : "")}}
            {{(isUpgrade ? "- {ports: [{port: 9090}], from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}}]}" : "")}}
          egress:
            - ports: [{port: 8080}]
              to: [{{Peers(ServersOf(app))}}]
            {{(HasExternalServer(app) ? "- {ports: [{port: 443}], to: [{ipBlock: {cidr: 198.51.100.0/24}}]}" : "")}}
            - ports: [{port: 53, protocol: {{(isUpgrade && Is(app, LosesDns) ? "TCP" : "UDP")}} }]
              to: [{{Peer("kube-system", MadeUpWeek.DnsApp)}}]
        """;
}
