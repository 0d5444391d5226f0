using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.WhatIf;
using static Fabric.Bench.ClusterLayout;

namespace Fabric.Bench;

/// <summary>A week of the pods and flows of a <see cref="MadeUpChart"/>. Each application was rolled out twice, which moved its pods to other nodes.</summary>
/// <remarks>In every hour, a pod uses four endpoints of each Service that it calls and two DNS servers, and the kubelet probes it.</remarks>
internal sealed class MadeUpWeek
{
    public const string DnsApp = "coredns", DnsClusterIp = "10.96.0.10";

    private const int Hours = 7 * 24, EndpointsInUse = 4, DnsServersInUse = 2, NodesPerDnsServer = 20, ExternalClients = 20, ExternalServers = 3;
    private const int DnsHost = 200;

    /// <summary>The last one is that of <see cref="ObjectManifests.Pod"/>.</summary>
    private static readonly string[] s_hashes = ["7c6b4d9f85", "68f7d5c4b9", "5d9c7b8f64"];

    private readonly ILookup<NodeName, Instance> _pods;
    private readonly ILookup<NodeName, Seen> _flows;

    public MadeUpWeek(ClusterLayout layout, MadeUpChart chart, DateTimeOffset end)
    {
        Start = end.AddHours(-Hours);
        Instance[][] versions = [.. Enumerable.Range(0, layout.Pods).Select(pod => VersionsOf(layout, pod))];
        Instance[] dns =
        [
            .. Enumerable.Range(0, Math.Max(DnsServersInUse, layout.Nodes / NodesPerDnsServer))
                .Select(number => Create("kube-system", DnsApp, s_hashes[^1], number, number, DnsHost, (0, Hours))),
        ];
        _pods = versions.SelectMany(all => all).Concat(dns).ToLookup(pod => pod.Node);
        _flows = Enumerable.Range(0, layout.Pods).SelectMany(pod => versions[pod].SelectMany(client => FlowsOf(pod, client))).ToLookup(seen => seen.Node);

        IEnumerable<Seen> FlowsOf(int pod, Instance client)
        {
            var app = pod / PodsPerApp;
            var calls =
                from server in chart.ServersOf(app)
                let service = new TrafficService($"{NamespaceOf(server)}/{AppName(server)}", IpAddress.Parse(ClusterIp(server)), 80)
                let domain = $"{AppName(server)}.{NamespaceOf(server)}.svc.cluster.local"
                from number in Enumerable.Range(pod, EndpointsInUse)
                from endpoint in versions[server * PodsPerApp + number % PodsPerApp]
                from seen in Call(client, endpoint, PortRange.Tcp, 8080, service, domain)
                select seen;
            var resolver = new TrafficService("kube-system/kube-dns", IpAddress.Parse(DnsClusterIp), 53);
            var lookups = Enumerable.Range(pod, DnsServersInUse).SelectMany(n => Call(client, dns[n % dns.Length], PortRange.Udp, 53, resolver, null));
            return calls.Concat(lookups).Concat(OtherFlowsOf(app, client).Select(flow => new Seen(client.Node, flow, client.Period)));
        }
    }

    public DateTimeOffset Start { get; }

    /// <summary>The pods that run at the end.</summary>
    public IEnumerable<TrafficEnd> LivePods => _pods.SelectMany(pods => pods).Where(pod => pod.Period.Until == Hours).Select(pod => pod.End);

    /// <summary>The live pods keep their TCP connections.</summary>
    public static bool IsOpen(TrafficFlow flow) => flow.Protocol == PortRange.Tcp && IsLive(flow.Source) && IsLive(flow.Target);

    /// <summary>Writes a node's file, with a record of each flow in each hour.</summary>
    /// <returns>The number of records.</returns>
    public int Write(NodeName node, string path)
    {
        using var writer = TrafficWriter.Open(path);
        var count = 0;
        foreach (var hour in Enumerable.Range(0, Hours))
        {
            TrafficRecord[] records = [.. _flows[node].Where(s => s.Period.From <= hour && hour < s.Period.Until).Select(s => RecordOf(s, (hour, hour + 1)))];
            writer.Write(records, [], Start.AddHours(hour + 1), hour == 0 ? PodsOf(node) : []);
            count += records.Length;
        }
        return count;
    }

    /// <summary>A node's answer without a file, from the sums that the file would yield.</summary>
    public NodeRequests Reduce(NodeName node, RequestQuery query) => RequestReader.Reduce(
        new TrafficResult(node, [.. _flows[node].Select(seen => RecordOf(seen, seen.Period))], 0, [], []), PodsOf(node), Start, query, IsOpen, dns: null);

    private static bool IsLive(TrafficEnd end) => end.Pod?.Contains(s_hashes[^1], StringComparison.Ordinal) != false;

    private static Instance[] VersionsOf(ClusterLayout layout, int pod)
    {
        var app = pod / PodsPerApp;
        int[] rollouts = [0, 10 + app * 7 % 60, 90 + app * 11 % 60, Hours];
        return
        [
            .. s_hashes.Select((hash, version) => Create(NamespaceOf(app), AppName(app), hash, pod % PodsPerApp, layout.NodeOf(pod + 67 * version),
                10 + PodsPerNode * version + pod / layout.Nodes, (rollouts[version], rollouts[version + 1]))),
        ];
    }

    private static Instance Create(string ns, string app, string hash, int replica, int node, int host, (int From, int Until) period)
    {
        var labels = Workloads.ParseSelector($"app={app},pod-template-hash={hash},tier=backend,version=v1");
        var end = new TrafficEnd(Cidr.Parse(PodCidr(node)).At((uint)host), TrafficEndKind.Pod, new NodeName(ClusterLayout.NodeName(node)))
        {
            Namespace = ns, Pod = $"{app}-{hash}-x2kq{"bcdfghjklmnpqrs"[replica]}", Workload = app, Labels = Workloads.SelectorOf(labels),
        };
        return new Instance(end, labels, period);
    }

    private static TrafficDecision AllowedBy(TrafficEnd pod, string rule) =>
        new(TrafficVerdict.Allowed, $"allowed by {rule} of NetworkPolicy {pod.WorkloadName}", $"NetworkPolicy {pod.WorkloadName}", rule);

    /// <summary>The nodes of both ends record a connection. The server's node does not know the Service.</summary>
    private static IEnumerable<Seen> Call(Instance client, Instance server, byte protocol, ushort port, TrafficService service, string? domain)
    {
        (int From, int Until) period = (Math.Max(client.Period.From, server.Period.From), Math.Min(client.Period.Until, server.Period.Until));
        if (period.From >= period.Until)
            yield break;
        var flow = new TrafficFlow(client.End, server.End, protocol, port);
        yield return new Seen(
            client.Node, flow with { Target = server.End with { Domain = domain }, Service = service, Egress = AllowedBy(client.End, "egress[0]") }, period);
        if (server.Node != client.Node)
            yield return new Seen(server.Node, flow with { Ingress = domain is null ? null : AllowedBy(server.End, "ingress[0]") }, period);
    }

    /// <summary>The flows whose other end is not a pod.</summary>
    private static IEnumerable<TrafficFlow> OtherFlowsOf(int app, Instance pod)
    {
        var kubelet = new TrafficEnd(new Cidr(pod.End.Address, 24).At(2), TrafficEndKind.Node, pod.Node);
        yield return new TrafficFlow(kubelet, pod.End, PortRange.Tcp, 8080);
        foreach (var host in Enumerable.Range(1, MadeUpChart.HasExternalServer(app) ? ExternalServers : 0))
        {
            var server = new TrafficEnd(IpAddress.Parse($"198.51.100.{host + app % 200}"), TrafficEndKind.External) { Domain = $"api-{app}.example.com" };
            yield return new TrafficFlow(pod.End, server, PortRange.Tcp, 443) { Egress = AllowedBy(pod.End, "egress[1]") };
        }
        foreach (var host in Enumerable.Range(1, MadeUpChart.HasExternalClients(app) ? ExternalClients : 0))
        {
            var client = new TrafficEnd(IpAddress.Parse($"203.0.113.{host + app % 200}"), TrafficEndKind.External);
            yield return new TrafficFlow(client, pod.End, PortRange.Tcp, 8080)
            {
                Service = new TrafficService(pod.End.WorkloadName, null, 80), Ingress = AllowedBy(pod.End, "ingress[1]"),
            };
        }
    }

    private RecordedPod[] PodsOf(NodeName node) =>
    [
        .. _pods[node].Select(pod => new RecordedPod(pod.End.Namespace!, pod.End.Pod!, pod.Labels, [pod.End.Address],
            ImmutableSortedDictionary<string, ImmutableArray<IpAddress>>.Empty, [new RecordedPort("http", new PortRange(PortRange.Tcp, 8080))],
            Start.AddHours(pod.Period.From), Start.AddHours(pod.Period.Until))),
    ];

    private TrafficRecord RecordOf(Seen seen, (int From, int Until) period)
    {
        var (first, last, connections) = (Start.AddHours(period.From), Start.AddHours(period.Until).AddSeconds(-1), 30L * (period.Until - period.From));
        var answered = new OutcomeCount(connections, first, last);
        var hasSocket = seen.Flow is { Protocol: PortRange.Tcp, Egress: not null };
        var counts = new TrafficCounts(connections, 1, 10 * connections, 2000 * connections, 10 * connections, 30_000 * connections);
        return new TrafficRecord(first, last, seen.Node, 1, seen.Flow, counts)
        {
            Outcomes = TrafficOutcomes.Of(TrafficOutcome.Established, answered),
            Tcp = hasSocket ? new TcpStatistics { Replies = answered, RoundTripMicroseconds = 400 * connections, Segments = 10 * connections } : null,
        };
    }

    /// <param name="Period">In hours from the start.</param>
    private sealed record Instance(TrafficEnd End, ImmutableSortedDictionary<string, string> Labels, (int From, int Until) Period)
    {
        public NodeName Node => End.Node!.Value;
    }

    private sealed record Seen(NodeName Node, TrafficFlow Flow, (int From, int Until) Period);
}
