using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Lab;
using Fabric.Policy;

namespace Fabric.Bench;

/// <summary>What rules with domain names add to a lookup. A pod sends 1,000 queries a second, whether or not the answers have come.</summary>
internal static class DnsBenchmark
{
    private const string Outside = "198.19.255.200";

    private const int Rate = 1000, FloodRate = 5000;

    private const string Policy = """
        {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy,
         metadata: {name: names, namespace: bench, annotations: {fabric.cni.dev/egress-domains: '*.example.test:443'}},
         spec: {podSelector: {matchLabels: {rules: names}}, policyTypes: [Egress], egress: [{ports: [{port: 53, protocol: UDP}]}]}}
        """;

    public static async Task RunAsync(Results results, int seconds)
    {
        using var api = LabApi.StartStandIn(Outside, Path.Combine(LabCheckout.Root, "k8s", "base", "crds"));
        using var node = new FabricNode(LabDatapath.Default, null, "--remoting-address", "off", "--dns-resolvers", Outside);
        var wire = node.Underlay.Namespace;
        wire.Ip("address", "add", $"{Outside}/24", "dev", LabUnderlay.Device);
        await using var relay = new LabRelay(wire, IPAddress.Parse(Outside), api.Port, api.Port);
        var next = 0;
        using var server = new ScriptedDns(wire, IPAddress.Parse(Outside), query => DnsWire.Answer(query, DnsWire.Address(null,
            DnsWire.QuestionOf(query).Name == "new.example.test" && ++next is var n ? new IPAddress([100, (byte)(n >> 16), (byte)(n >> 8), (byte)n])
                : IPAddress.Parse("192.0.2.1"), ttl: 30)));
        api.Apply("{apiVersion: v1, kind: Node, metadata: {name: bench}}\n---\n{apiVersion: v1, kind: Namespace, metadata: {name: bench}}");
        node.Options.AddRange(["--kubernetes", api.KubeconfigFor("bench")]);
        node.StartAgent();

        using var namespaces = new PodNamespaces();
        var (plain, ruled, flooder) = (await AddAsync("plain", "none"), await AddAsync("ruled", "names"), await AddAsync("flooder", "names"));
        Look(plain, "same", 1);

        // The two cases take turns, because the machine's speed drifts by more than the goal.
        var (before, after) = (new Samples(), new Samples());
        for (var round = 0; round < seconds; round++)
        {
            if (round > 0)
                await api.Admin.DeleteAsync(NetworkPolicyObject.Resource, "bench", "names", null, default);
            UntilHeld(false);
            Look(plain, "same", 1, times: before);
            api.Apply(Policy);
            UntilHeld(true);
            Look(plain, "same", 1, times: after);
        }

        results.Add(ResultRow.Times("a lookup of a pod without rules, beside pods with rules", after, before, "no rules on the node", 1.1));
        Look(ruled, "same", 1);
        AddDelay("a held answer with a known address", Look(ruled, "same", seconds));
        AddDelay("a held answer with a new address", Look(ruled, "new", seconds));

        // One pod sends 5,000 lookups of new addresses and as many denied packets a second, and the other 100 lookups.
        var flood = Task.Factory.StartNew(() => Look(flooder, "new", seconds, FloodRate, alsoDenied: true), TaskCreationOptions.LongRunning);
        AddDelay("the same beside a flooding pod", Look(ruled, "new", seconds, 100));
        await flood;

        void UntilHeld(bool isHeld) => LabWait.Until(
            () => node.Node.Ovs.Ofctl("-O", "OpenFlow15", "dump-flows", "br-fabric") is var flows
                && flows.Contains("table=152", StringComparison.Ordinal) == isHeld && (!isHeld || flows.Contains("table=151", StringComparison.Ordinal)),
            isHeld ? "answers are held" : "the rules are gone", TimeSpan.FromMinutes(1));

        void AddDelay(string what, (Samples Times, int Lost) held)
        {
            var floor = before.Median;
            results.Add(new ResultRow($"{what}: added delay", "ms", (held.Times.Median - floor).TotalMilliseconds, null, null, "", 3));
            results.Add(new ResultRow("  at p99", "ms", (held.Times.P99 - floor).TotalMilliseconds, null, null, "", 20));
            results.Add(new ResultRow("  lost", "answers", held.Lost, null, null, "", 0));
        }

        async Task<LabNamespace> AddAsync(string name, string rules)
        {
            api.Apply($$"""
                {apiVersion: v1, kind: Pod, metadata: {name: {{name}}, namespace: bench, labels: {rules: {{rules}} } },
                 spec: {nodeName: bench, containers: [{name: main, image: none}]} }
                """);
            node.Cni.PodUids[name] = (await api.Admin.GetAsync(PodObject.Resource, "bench", name, default)).Metadata.Uid!;
            var pod = namespaces.Take();
            node.Cni.Add(name, pod);
            return pod;
        }
    }

    /// <returns>The round-trip times of the answered queries.</returns>
    private static (Samples Times, int Lost) Look(LabNamespace pod, string label, int seconds, int rate = Rate, bool alsoDenied = false, Samples? times = null)
    {
        var (resolver, denied) = (new IPEndPoint(IPAddress.Parse(Outside), 53), new IPEndPoint(IPAddress.Parse(Outside), 9));
        var (sentAt, answered) = (new long[Math.Min(rate * seconds, ushort.MaxValue)], 0);
        times ??= new Samples();
        using var socket = LabDns.Open(pod, resolver.Address, SocketType.Dgram);
        (socket.ReceiveTimeout, socket.ReceiveBufferSize) = (2000, 1 << 22);
        socket.Bind(new IPEndPoint(IPAddress.Any, 0));
        var sender = new Thread(() =>
        {
            var began = Stopwatch.GetTimestamp();
            for (var id = 0; id < sentAt.Length; id++)
            {
                while (Stopwatch.GetElapsedTime(began).TotalSeconds * rate < id)
                    Thread.Sleep(1);
                var query = DnsWire.Query($"{label}.example.test", v6: false, (ushort)id);
                sentAt[id] = Stopwatch.GetTimestamp();
                socket.SendTo(query, resolver);
                if (alsoDenied)
                    socket.SendTo(query, denied);
            }
        });
        sender.Start();

        var answer = new byte[512];
        for (; answered < sentAt.Length && socket.Receive(answer, SocketFlags.None, out _) > 0; answered++)
            times.Add(sentAt[answer[0] << 8 | answer[1]]);
        sender.Join();
        return (times, sentAt.Length - answered);
    }
}
