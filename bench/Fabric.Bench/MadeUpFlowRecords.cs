using System.Text.Json;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Bench;

/// <summary>Flow records for the connections of a <see cref="MadeUpCluster"/>. Each connection has traffic in one minute of every hour.</summary>
internal static class MadeUpFlowRecords
{
    /// <summary>Writes a folder for each journal, with a link to it and the node's records.</summary>
    /// <returns>The links.</returns>
    public static string[] Write(string[] journals, string into)
    {
        var nodes = journals.Select(journal => JsonSerializer.Deserialize(
            File.ReadAllBytes(Path.Combine(Path.GetDirectoryName(journal)!, "connections")), AdminJson.Default.ConnectionsAnswer)!).ToArray();
        var pods = nodes.SelectMany(node => node.Pods.Select(pod => (Pod: pod, node.Node))).ToLookup(p => p.Pod.Addresses[0]);
        return [.. nodes.Zip(journals).AsParallel().Select(node => WriteNode(node.First, node.Second))];

        string WriteNode(ConnectionsAnswer node, string journal)
        {
            var link = Path.Combine(Directory.CreateDirectory(Path.Combine(into, node.Node.Value)).FullName, "journal.db");
            File.CreateSymbolicLink(link, Path.GetFullPath(journal));
            using var writer = TrafficWriter.Open(TrafficFile.Beside(link));
            writer.Write(node.Connections.SelectMany(connection => RecordsOf(node.Node, connection)), [], node.At);
            return link;
        }

        IEnumerable<TrafficRecord> RecordsOf(NodeName node, SeenConnection seen)
        {
            var flow = new TrafficFlow(EndOf(seen.Source, seen.First), EndOf(seen.Target, seen.First), seen.Protocol, seen.Port);
            for (var at = seen.First; at < seen.Last; at = at.AddHours(1))
                yield return new TrafficRecord(at, at, node, 1, flow, new TrafficCounts(3, 1, 40, 6000, 30, 90_000));
        }

        TrafficEnd EndOf(IpAddress address, DateTimeOffset at)
        {
            var (pod, node) = pods[address].Where(p => p.Pod.First <= at).MaxBy(p => p.Pod.First);
            var app = pod.Labels["app"];
            return new TrafficEnd(address, TrafficEndKind.Pod, node) { Namespace = pod.Namespace, Pod = pod.Name, Workload = app, Labels = $"app={app}" };
        }
    }
}
