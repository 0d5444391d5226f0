using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.History.Tests.Traffic;

/// <summary>Flow records for tests: web on node a talks to db on node b.</summary>
internal static class Flows
{
    public static readonly DateTimeOffset Noon = new(2026, 5, 4, 12, 0, 0, TimeSpan.Zero);

    public static readonly NodeName A = new("a"), B = new("b");

    public static readonly TrafficEnd Web = Pod("web-1", "10.244.1.5", A), Db = Pod("db-0", "10.244.2.7", B);

    public static readonly TrafficFlow Direct = new(Web, Db, PortRange.Tcp, 5432);

    public static readonly TrafficService Service = new("shop/db", IpAddress.Parse("10.96.0.9"), 80);

    public static readonly TrafficDecision Denial = new(TrafficVerdict.Denied, "no rule of NetworkPolicy shop/db allows it", "NetworkPolicy shop/db");

    public static TrafficEnd Pod(string name, string address, NodeName node, string ns = "shop") => new(IpAddress.Parse(address), TrafficEndKind.Pod, node)
    {
        Namespace = ns, Pod = name, Workload = name.Split('-')[0], Labels = $"app={name.Split('-')[0]}",
    };

    public static TrafficEnd External(string address) => new(IpAddress.Parse(address), TrafficEndKind.External);

    public static TrafficEnd Unnamed(TrafficEnd pod) => new(pod.Address, TrafficEndKind.Pod, pod.Node);

    public static TrafficRecord Record(TrafficFlow flow, long connections = 1, NodeName? node = null, DateTimeOffset? at = null) =>
        new(at ?? Noon, at ?? Noon, node ?? A, 7, flow, new TrafficCounts(connections, 0, 10 * connections, 1000 * connections));
}
