using System.Collections.Immutable;
using System.Diagnostics;
using System.Net;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.IpPools;
using Fabric.IpPools.Agent;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.Bench;

/// <summary>The cost of an ADD from a pool, and of moving a fixed address, with four agents and a kube-apiserver as their store.</summary>
/// <remarks>The first node is the leader, the address moves between the first two, the third only watches, and the last has the other claims.</remarks>
internal sealed class IpPoolBenchmark(Results results, KubernetesCluster cluster, FabricNode[] nodes)
{
    private const string Moved = "10.60.0.2";

    private const string Objects = $$"""
        apiVersion: fabric.cni.dev/v1alpha1
        kind: PodIPPool
        metadata: {name: web}
        spec: {subnets: [{cidr: 10.61.0.0/16, blockPrefixLength: 24}], podSelector: {matchLabels: {app: web} } }
        ---
        apiVersion: fabric.cni.dev/v1alpha1
        kind: PodIPPool
        metadata: {name: db}
        spec: {subnets: [{cidr: 10.60.0.0/16}], allocation: Persistent, podSelector: {matchLabels: {app: db} } }
        ---
        apiVersion: fabric.cni.dev/v1alpha1
        kind: PodIPClaim
        metadata: {name: moved, namespace: {{KubernetesCluster.Namespace}} }
        spec: {pool: db, addresses: [{{Moved}}]}
        """;

    private FabricNode Watcher => nodes[2];

    public static async Task RunAsync(Results results, int rounds)
    {
        if (KubernetesCluster.Missing is { } missing)
        {
            Results.Progress($"pools: skipped, {missing}");
            return;
        }
        using var first = new FabricNode();
        using FabricNode second = first.AddPeer(), third = first.AddPeer(), fourth = first.AddPeer();
        await using var cluster = new KubernetesCluster(first.Underlay);
        cluster.Install();
        FabricNode[] nodes = [first, second, third, fourth];
        foreach (var node in nodes)
        {
            cluster.Register(node, node.Node.Name);
            node.StartAgent();
        }
        cluster.Server.Apply(Objects);
        await new IpPoolBenchmark(results, cluster, nodes).MeasureAsync(rounds);
    }

    private async Task MeasureAsync(int rounds)
    {
        LabNamespace[] clients = [.. nodes[..3].Select(node => cluster.AddPod(node, $"client-{node.Node.Name}", "web").Sandbox)];
        MeasureAdds("no claims", rounds);
        Watcher.Node.Namespace.Run("nft",
            $"add table ip bench; add chain ip bench in {{ type filter hook input priority 0; }}; add rule ip bench in ip saddr {KubernetesCluster.ApiAddress} counter");
        var alone = await MeasureMovesAsync("1 claim", clients, rounds);
        var count = Scale.Of(10_000, 20);
        await AddClaimsAsync(nodes[3], count);
        var among = await MeasureMovesAsync($"{count:n0} claims", clients, rounds);
        results.Add(new ResultRow($"{count:n0} claims: a node receives for each move", "B", among, null, alone, "the same with one claim", 1.1));
        MeasureAdds($"{count:n0} claims", rounds);
    }

    private void MeasureAdds(string label, int rounds)
    {
        var (pooled, ordinary) = (new Samples(), new Samples());
        using var sandbox = LabNamespace.Create("pod");
        cluster.CreatePod(Watcher, "pooled", "web");
        cluster.CreatePod(Watcher, "ordinary", "other");
        for (var round = 0; round < rounds; round++)
        {
            foreach (var (name, samples) in new[] { ("pooled", pooled), ("ordinary", ordinary) })
            {
                samples.Add(Watcher.Cni.Add(name, sandbox));
                Watcher.Cni.Del(name, sandbox);
            }
        }
        results.Add(ResultRow.Times($"{label}: ADD from a block that the node has", pooled, ordinary, "an ADD from the pod CIDR, in turns", 1.1));
    }

    /// <returns>The mean number of bytes that the watching node received from the API server.</returns>
    private async Task<double> MeasureMovesAsync(string label, LabNamespace[] clients, int rounds)
    {
        var (adds, reached, before) = (new Samples(), new Samples(), CountReceivedBytes());
        for (var round = 0; round < rounds; round++)
        {
            var (node, sandbox) = (nodes[round % 2], LabNamespace.Create("pod"));
            cluster.CreatePod(node, "moved", "db");
            adds.Add(node.Cni.Add("moved", sandbox));
            var added = Stopwatch.GetTimestamp();
            using (var stream = new DatagramStream(sandbox, IPAddress.Parse(Moved), clients))
            {
                await Waiting.UntilAsync(
                    () => Enumerable.Range(0, clients.Length).All(client => stream.ReceivedFrom(client) > 0), "all nodes reach the pod", TimeSpan.FromMilliseconds(2));
                reached.Add(added);
            }
            cluster.DeletePod(node, "moved", sandbox);
        }
        results.Add(new ResultRow($"{label}: ADD that moves an address", "ms", adds.Median.TotalMilliseconds, adds.P99.TotalMilliseconds, null, "", null));
        results.Add(new ResultRow($"{label}: then reachable from all nodes", "ms", reached.Median.TotalMilliseconds, reached.P99.TotalMilliseconds, null, "", 1_000));
        return (double)(CountReceivedBytes() - before) / rounds;
    }

    private long CountReceivedBytes() => long.Parse(Watcher.Node.Namespace.Run("nft", "list table ip bench").Split("bytes ")[1].Split()[0]);

    /// <summary>Writes the events of that many ADDs. The node's agent is stopped, or it would unbind the claims.</summary>
    private async Task AddClaimsAsync(FabricNode node, int count)
    {
        cluster.AddPod(node, "last", "db");
        node.KillAgent();
        await using var store =
            ClusterStoreUri.Parse(KubernetesCluster.StoreOf(cluster.Server.AdminKubeconfig)).Open(StandIns.ClusterName, TimeProvider.System);
        var stream = IpAllocator.Stream.Id(StandIns.ClusterName);
        var last = await store.ReadAsync(stream, (await store.ReadHeadAsync(stream, default)).LastSequenceNr, default).LastAsync();
        if (!ClusterEvents.Catalog.TryDecode(last.Manifest, last.Payload.Span, out var decoded) || decoded is not IpPoolEvent.ClaimBound { Node: var owner })
            throw new InvalidOperationException($"the last event is {last.Manifest}, and not the binding");
        foreach (var events in Enumerable.Range(0, count).SelectMany(number => EventsOf(number, owner)).Chunk(IpAllocator.MaxEventsPerCommit))
        {
            var next = last with { CommitId = new CommitId("bench", 1, last.SequenceNr) };
            ImmutableArray<EventEnvelope> envelopes = [.. events.Select((e, i) => (next with
            {
                SequenceNr = next.SequenceNr + i + 1, Manifest = ClusterEvents.Catalog.ManifestOf(e), Payload = ClusterEvents.Catalog.Encode(e),
            }).WithChecksum())];
            if (await store.AppendAsync(new Append(stream, last.SequenceNr, envelopes, Durability.Synced, []), default)
                is not AppendOutcome.Appended and var outcome)
                throw new InvalidOperationException($"the claims could not be written: {outcome}");
            last = envelopes[^1];
        }
        var flow = $"ip,nw_dst={AddressOf(count - 1)}";
        await Waiting.UntilAsync(
            () => nodes[..3].All(peer => peer.Node.Ovs.Ofctl("dump-flows", "br-fabric", flow).Contains("nw_dst", StringComparison.Ordinal)), "all are routed");
        await Task.Delay(Scale.Seconds(10));
    }

    private static IpAddress AddressOf(int number) => Cidr.Parse("10.60.128.0/17").At((uint)number);

    private static IEvent[] EventsOf(int number, NodeRef node)
    {
        var pod = new PodRef(KubernetesCluster.Namespace, $"db-{number}", $"{Guid.Empty}");
        return [new IpPoolEvent.ClaimReserved($"{pod}", "db", [AddressOf(number)]), new IpPoolEvent.ClaimBound($"{pod}", node, pod, 1)];
    }
}
