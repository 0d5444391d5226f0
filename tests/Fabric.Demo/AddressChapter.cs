using System.Diagnostics;
using System.Net;
using Fabric.KubernetesApi;
using Fabric.Lab;
using Fabric.Linux;

namespace Fabric.Demo;

/// <summary>A client outside knows a Service by one address, and the machine dies that answers for it.</summary>
/// <param name="wire">The client is the machine beside the nodes there.</param>
internal sealed class AddressChapter(Report report, LabApi api, LabUnderlay wire, CancellationToken cancellationToken)
{
    private const string Address = "10.90.0.100";

    private const int Port = 80;

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    /// <summary>A client that waited for one connection would not notice when another node answers.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(300);

    /// <param name="restart">Starts a node's agent again.</param>
    public async Task RunAsync(IReadOnlyList<KubernetesNode> nodes, IReadOnlyList<(KubernetesNode Node, LabSandbox Pod)> pods, Action<KubernetesNode> restart)
    {
        var running = pods.Select(p => TcpEcho.Listen(NetworkNamespace.Open(p.Pod.Network!.NetnsPath))).ToList();
        try
        {
            api.Apply($$"""
                apiVersion: fabric.cni.dev/v1alpha1
                kind: AddressPool
                metadata: {name: public}
                spec: {addresses: [{{Address}}]}
                ---
                apiVersion: v1
                kind: Service
                metadata: {name: shop, namespace: demo}
                spec:
                  type: LoadBalancer
                  clusterIP: 10.96.0.81
                  clusterIPs: [10.96.0.81]
                  ports: [{name: echo, port: {{Port}}, targetPort: {{TcpEcho.Port}}, nodePort: 30081}]
                """);
            await Wait.UntilAsync(() => nodes.Any(Holds), $"a node announces {Address}", Long, cancellationToken);
            var holder = nodes.First(Holds);
            // The pods of the machine that is to die would be missing too.
            api.Apply($$"""
                apiVersion: discovery.k8s.io/v1
                kind: EndpointSlice
                metadata: {name: shop, namespace: demo, labels: {kubernetes.io/service-name: shop} }
                addressType: IPv4
                endpoints: [{{string.Join(", ", pods.Where(p => p.Node != holder).Select(p => $"{{addresses: [{p.Pod.Addresses[0]}]}}"))}}]
                ports: [{name: echo, port: {{TcpEcho.Port}} }]
                """);
            report.Expect(await Wait.HoldsAsync(Answers, Long, cancellationToken), $"a client outside reaches the Service shop at {Address}, by {holder.Name}");
            holder.KillAgent();
            wire.SetConnected(holder.Lab, connected: false);
            var died = Stopwatch.GetTimestamp();
            var isBack = await report.DoAsync($"{holder.Name} dies, and the client goes on asking", () => Wait.HoldsAsync(Answers, Long, cancellationToken));
            report.Expect(isBack, $"the client has its answers again after {Report.Seconds(Stopwatch.GetElapsedTime(died))}, "
                + $"by {nodes.FirstOrDefault(n => n != holder && Holds(n))?.Name ?? "no node"}");
            report.Command("fabric addresses", nodes.First(n => n != holder).Fabric("addresses"));
            report.Line();
            wire.SetConnected(holder.Lab, connected: true);
            restart(holder);
        }
        finally
        {
            running.ForEach(server => server.Dispose());
        }
    }

    private static bool Holds(KubernetesNode node) => node.Lab.Namespace.Run("ip", "-o", "address", "show", "to", Address).Length > 0;

    private bool Answers()
    {
        using var inside = NetworkNamespace.Open(wire.Namespace.NetnsPath);
        return TcpEcho.CallAsync(inside, new IPEndPoint(IPAddress.Parse(Address), Port), cancellationToken, Patience).GetAwaiter().GetResult() is not null;
    }
}
