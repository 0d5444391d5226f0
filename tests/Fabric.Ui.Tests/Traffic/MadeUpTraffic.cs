using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.History.Tests.Traffic;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Ui.Tests.Traffic;

/// <summary>Flow records of whole applications on one node, whose pod CIDR is 10.244.1.0/24.</summary>
internal sealed class MadeUpTraffic(NodeName node, DateTimeOffset at)
{
    private static readonly string[] s_namespaces = ["shop", "billing", "search", "accounts", "shipping"];
    private static readonly string[] s_roles = ["gateway", "web", "api", "orders", "recommendations", "worker", "mailer", "queue", "cache", "db"];

    private readonly Dictionary<string, TrafficEnd> _pods = [];

    /// <summary>One pod for each workload in the records so far.</summary>
    public IEnumerable<TrafficEnd> Pods => _pods.Values;

    /// <summary>A shop whose database a policy has locked, and whose cache refuses connections.</summary>
    public ImmutableArray<TrafficRecord> Shop()
    {
        var (client, web, api, dns) = (Pod("shop", "client"), Pod("shop", "web"), Pod("shop", "api"), Pod("kube-system", "coredns"));
        var (toDb, toCache) = (ThroughService(api, Pod("shop", "db"), 5432), ThroughService(api, Pod("shop", "cache"), 6379));
        var earlier = at.AddMinutes(-2);
        return
        [
            Record(ThroughService(client, web, 80), 2400, at), Record(ThroughService(web, api, 8080), 1800, at),
            Record(new TrafficFlow(api, Flows.External("198.18.0.7"), PortRange.Tcp, 443), 35, at),
            Record(toDb, 900, earlier), Record(toDb with { Ingress = Flows.Denial }, 60, at),
            Record(toCache, 700, earlier), Record(toCache, 45, at, TrafficOutcome.Refused),
            .. new[] { client, web, api }.Select(pod => Record(new TrafficFlow(pod, dns, PortRange.Udp, 53), 300, at)),
        ];
    }

    /// <summary>Namespaces of ten workloads. These use DNS, and call mostly later workloads of their own namespace. A tenth of the calls fail.</summary>
    public ImmutableArray<TrafficRecord> Cluster(int workloads, int seed)
    {
        var random = new Random(seed);
        var dns = Pod("kube-system", "coredns");
        var pods = Enumerable.Range(0, workloads - 1).Select(n => Pod(s_namespaces.ElementAtOrDefault(n / 10) ?? $"team{n / 10}", s_roles[n % 10])).ToArray();
        var records = pods.Select(pod => Record(new TrafficFlow(pod, dns, PortRange.Udp, 53), 100, at)).ToList();
        foreach (var (index, pod) in pods.Index().Where(p => p.Index % 10 > 0))
        {
            Call(pods[random.Next(index - index % 10, index)], pod);
            if (random.Next(4) == 0)
                Call(pods[random.Next(pods.Length)], pod);
        }
        return [.. records];

        void Call(TrafficEnd client, TrafficEnd server) => records.Add((ThroughService(client, server, 8080), random.Next(20)) switch
        {
            (var flow, 0) => Record(flow with { Ingress = Flows.Denial }, 20, at),
            (var flow, 1) => Record(flow, 20, at, TrafficOutcome.Refused),
            var (flow, _) => Record(flow, 1 << random.Next(14), at),
        });
    }

    public TrafficRecord Record(TrafficFlow flow, long count, DateTimeOffset time, TrafficOutcome outcome = TrafficOutcome.Established) =>
        Flows.Record(flow, count, node, time) with
        {
            Outcomes = flow.Verdict == TrafficVerdict.Denied ? default : TrafficOutcomes.Of(outcome, new OutcomeCount(count, time, time)),
        };

    private static TrafficFlow ThroughService(TrafficEnd client, TrafficEnd server, ushort port) => new(client, server, PortRange.Tcp, port)
    {
        Service = new TrafficService(server.WorkloadName, IpAddress.V4(0x0a60_0000u + (ushort)server.Address.Bits), port),
    };

    private TrafficEnd Pod(string ns, string workload)
    {
        var address = IpAddress.V4(0x0af4_010bu + (uint)_pods.Count);
        _pods.TryAdd($"{ns}/{workload}", Flows.Pod($"{workload}-0", $"{address}", node, ns));
        return _pods[$"{ns}/{workload}"];
    }
}
