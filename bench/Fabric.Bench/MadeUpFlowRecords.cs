using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Bench;

/// <summary>The flow records of a <see cref="MadeUpCluster"/>, beside each node's journal. Each pair of pods has traffic in one minute of every hour.</summary>
internal static class MadeUpFlowRecords
{
    private const int OfPod = 2;

    private static readonly (string From, string To, ushort Port)[] s_talks =
        [("web", "api", 8080), ("api", "db", 5432), ("api", "cache", 6379), ("worker", "db", 5432)];

    public static void Write(IReadOnlyList<MadeUpNode> nodes)
    {
        var (end, random) = (MadeUpCluster.Start.AddDays(1), new Random(1));
        var applications = nodes.SelectMany(node => node.Pods.Select(pod => (Pod: pod, Node: node.Name))).ToLookup(p => (p.Pod.Ref.Namespace, p.Pod.App));
        var byNode = (
            from talk in s_talks
            from ns in MadeUpCluster.Namespaces
            let servers = applications[(ns, talk.To)].ToArray()
            where servers.Length > 0
            from client in applications[(ns, talk.From)]
            from server in random.GetItems(servers, OfPod)
            let flow = new TrafficFlow(EndOf(client.Pod, client.Node), EndOf(server.Pod, server.Node), PortRange.Tcp, talk.Port)
            from node in new[] { client.Node, server.Node }.Distinct()
            select (Node: node, Flow: flow, First: new[] { client.Pod.From, server.Pod.From }.Max(),
                Last: new[] { client.Pod.Until, server.Pod.Until, end }.Min()))
            .ToLookup(seen => seen.Node);
        Parallel.ForEach(nodes, node =>
        {
            using var writer = TrafficWriter.Open(Path.Combine(node.Folder, TrafficFile.Name));
            writer.Write(
                from seen in byNode[node.Name]
                from hour in Enumerable.Range(0, Math.Max(0, (int)Math.Ceiling((seen.Last - seen.First).TotalHours)))
                let at = seen.First.AddHours(hour)
                select new TrafficRecord(at, at, node.Name, 1, seen.Flow, new TrafficCounts(3, 1, 40, 6000, 30, 90_000)), [], end);
        });
    }

    private static TrafficEnd EndOf(MadeUpPod pod, NodeName node) =>
        new(pod.Address, TrafficEndKind.Pod, node) { Namespace = pod.Ref.Namespace, Pod = pod.Ref.Name, Workload = pod.App, Labels = $"app={pod.App}" };
}
