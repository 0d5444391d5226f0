using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Map;

/// <summary>Builds the cluster map for a point in time from the nodes' states and flow records. Thread-safe.</summary>
internal sealed class MapReader(ClusterIndex cluster, ConnectionReader connectionReader)
{
    /// <summary>A placeholder map is shown only if reading takes longer than this.</summary>
    private static readonly TimeSpan s_placeholderDelay = TimeSpan.FromMilliseconds(200);

    private readonly SemaphoreSlim _lock = new(1);
    private readonly ConnectionEvaluator _evaluator = new();

    /// <param name="at">Null for the latest moment.</param>
    /// <param name="onPartial">Receives partial maps: only the nodes if reading their pods is slow, then the map before the connections are evaluated.</param>
    public async Task<ClusterMap> ReadAsync(DateTimeOffset? at, Action<ClusterMap> onPartial, CancellationToken cancellationToken)
    {
        var reading = cluster.StatesAtAsync(at, cancellationToken);
        if (await Task.WhenAny(reading, Task.Delay(s_placeholderDelay, cancellationToken)) != reading)
            onPartial(new ClusterMap(at ?? default, [.. cluster.NodeNames.Select(n => new MapNode(n, null, true, [], 0, []) { IsLoading = true })], null));
        var nodes = await reading;
        var moment = at ?? nodes.Max(n => n.Node.Journal.History.Extent.LastTime!.Value);
        var map = new ClusterMap(moment, await Task.Run(() => BuildNodesAsync(nodes, cancellationToken), cancellationToken), null);
        onPartial(map);
        var connections = await connectionReader.ReadHourBeforeAsync(at, cancellationToken);
        await _lock.WaitAsync(cancellationToken);
        try
        {
            return map with
            {
                Connections = await Task.Run(() => EvaluateAll(connections ?? [], nodes, map, cancellationToken), cancellationToken),
                HasFlowRecords = connections is not null,
            };
        }
        finally
        {
            _lock.Release();
        }
    }

    private ImmutableArray<MapConnection> EvaluateAll(
        ImmutableArray<MapConnection> connections, ImmutableArray<(NodeIndex Node, PastState? State)> nodes,
            ClusterMap map, CancellationToken cancellationToken)
    {
        var states = nodes.Where(n => n.State is not null).ToDictionary(n => n.Node.Node, n => n.State!.State);
        var statesByPod = map.Pods.Where(p => states.ContainsKey(p.Node)).DistinctBy(p => p.Name).ToDictionary(p => p.Name, p => states[p.Node]);
        var evaluated = ImmutableArray.CreateBuilder<MapConnection>();
        foreach (var connection in connections)
        {
            cancellationToken.ThrowIfCancellationRequested();
            evaluated.Add(_evaluator.Evaluate(connection, statesByPod));
        }
        return evaluated.ToImmutable();
    }

    public static async Task<ImmutableArray<MapNode>> BuildNodesAsync(
        ImmutableArray<(NodeIndex Node, PastState? State)> nodes, CancellationToken cancellationToken)
    {
        var states = nodes.Where(n => n.State is not null).ToDictionary(n => n.Node.Node, n => n.State!.State);
        var members = await ReadMemberStatesAsync(nodes, cancellationToken);
        // A node without a journal may be known only from other nodes' tunnels.
        var nodeNames = nodes.Select(n => n.Node.Node).Concat(states.Values.SelectMany(s => s.Tunnels.Keys)).Concat(members.Keys).Distinct().Order();
        var nodesWithCidrs = states.Where(n => !n.Value.PodCidrs.IsEmpty).Select(n => n.Key).ToArray();
        return [.. nodeNames.Select(ToMapNode)];

        MapNode ToMapNode(NodeName node)
        {
            var state = members.GetValueOrDefault(node);
            if (states.GetValueOrDefault(node) is not { } nodeState)
                return new MapNode(node, state, false, [], 0, []) { Fault = nodes.FirstOrDefault(n => n.Node.Node == node).Node?.Fault };
            return new MapNode(node, state, true, [.. MapPod.Of(node, nodeState)], nodeState.Tunnels.Count,
                nodeState.PodCidrs.IsEmpty ? [] : [.. nodesWithCidrs.Where(other => other != node && !nodeState.Tunnels.ContainsKey(other))])
            {
                DirectPeers = nodeState.Tunnels.Values.Count(peer => peer.PodCidrs.Any(cidr => PeerPath.IsDirect(nodeState, peer.Peer, cidr))),
            };
        }
    }

    /// <summary>The member states according to the node with the newest event; empty if it has no membership data.</summary>
    private static async Task<Dictionary<NodeName, string>> ReadMemberStatesAsync(
        ImmutableArray<(NodeIndex Node, PastState? State)> nodes, CancellationToken cancellationToken)
    {
        var newest = nodes.Where(n => n.State is not null).MaxBy(n => n.State!.State.Hlc);
        return newest.State is { } state
            && await PastMembers.ReadAsync(newest.Node.Journal.History.Journal, state.Moment.Ordering, cancellationToken) is { } members
            ? PeerResults.Members(members.WithPodCidrs(state.State), null).Where(m => !m.IsFormer).ToDictionary(m => m.Node, m => m.State)
            : [];
    }
}
