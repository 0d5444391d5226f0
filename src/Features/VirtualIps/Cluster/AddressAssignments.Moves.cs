using System.Collections.Immutable;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>Chooses the node for an address that is new or must move.</summary>
public sealed partial class AddressAssignments
{
    /// <summary>Keeps a commit below <see cref="ClusterStoreLimits.MaxCommitBytes"/>. The next <see cref="Command.Sync"/> handles the rest.</summary>
    private const int MaxMoves = 2_000;

    /// <summary>Limits the size of the addresses' node, interface and port lists in one commit.</summary>
    private const int MaxListBytes = ClusterStoreLimits.MaxCommitBytes / 4;

    private const int MaxNamed = 5;

    private const string NoNodeReason = "no node is eligible to announce it";

    /// <summary>The required moves, as one event for each reason.</summary>
    /// <param name="state">Already excludes the nodes that have failed or are no longer eligible.</param>
    /// <param name="sync">The candidates for each address, and why nodes are not eligible; null: unchanged.</param>
    private static IEnumerable<IEvent> PlanMoves(State state, Command.Sync? sync, DateTimeOffset at)
    {
        var load = new NodeLoad(state.Nodes.Where(state.IsReady));
        var moves = new List<(AssignedAddress To, string Reason)>();
        var unassigned = new List<(IpAddress Address, Assignment? Before, ImmutableArray<NodeName>? Candidates)>();
        IEnumerable<(IpAddress Address, ImmutableArray<NodeName>? Candidates)> wanted =
            sync is null ? state.ByAddress.Select(p => (p.Key, p.Value.Candidates)) : sync.Candidates.Select(w => (w.Key, w.Value));
        foreach (var (address, candidates) in wanted)
        {
            var before = state.ByAddress.GetValueOrDefault(address);
            if (before?.Node is not { } node || candidates?.Contains(node) == false || !load.TryAddAddress(node))
                unassigned.Add((address, before, candidates));
            else if (IsChanged(address, before, candidates))
                moves.Add((new AssignedAddress(address, node, candidates, BindingOf(address, before)), before.Reason));
        }
        foreach (var (address, before, candidates) in unassigned)
        {
            var to = load.LeastLoaded(address, candidates);
            var details = sync?.Details.GetValueOrDefault(address);
            var reason = to is not null ? DescribeMove(state, sync, before, candidates, details?.MoveReason)
                // Only a Sync with details says why there are no candidates, so without details the stored reason stays.
                : details is null && candidates is { IsEmpty: true } && before is { Candidates.IsEmpty: true } ? before.Reason
                : details?.UnassignedReason ?? DescribeUnassigned(state, candidates);
            if (before is not null && to is null && before.Node is null && before.Reason == reason && !IsChanged(address, before, candidates))
                continue;
            if (to is { } node)
                load.TryAddAddress(node);
            moves.Add((new AssignedAddress(address, to, candidates, BindingOf(address, before)), reason));
        }
        var bytes = 0;
        return moves.Take(MaxMoves).TakeWhile((m, index) => (bytes += ListBytes(m.To)) <= MaxListBytes || index == 0).ToList()
            .GroupBy(m => m.Reason).Select(m => new AssignmentEvent.AddressesAssigned([.. m.Select(x => x.To)], m.Key, at));

        AddressBinding? BindingOf(IpAddress address, Assignment? before) => sync?.Details.GetValueOrDefault(address) is { } now ? now.Binding : before?.Binding;

        bool IsChanged(IpAddress address, Assignment before, ImmutableArray<NodeName>? candidates) =>
            !IsSame(before.Candidates, candidates) || before.Binding != BindingOf(address, before);
    }

    /// <summary>The size of an address's lists as JSON, where each name has two quotes and a comma.</summary>
    private static int ListBytes(AssignedAddress assigned) =>
        (assigned.Candidates ?? []).Select(n => n.Value).Concat(assigned.Binding?.Interfaces ?? []).Concat(assigned.Binding?.Ports ?? [])
            .Sum(name => name.Length + 3);

    private static string DescribeMove(State state, Command.Sync? sync, Assignment? before, ImmutableArray<NodeName>? candidates, string? moveReason)
    {
        if (before?.Node is not { } node)
            return before is null ? "it is new" : "a node may announce it again";
        if (state.Failed.TryGetValue(node, out var failure))
            return $"node {node} can't announce it: {failure.Reason}";
        if (candidates?.Contains(node) == false && state.Nodes.Contains(node))
            return moveReason is null ? $"node {node} has no endpoint of its Service any more" : $"node {node} is no longer eligible: {moveReason}";
        return $"node {node} is no longer eligible: {sync?.Nodes.GetValueOrDefault(node) ?? "it is not a cluster member"}";
    }

    private static string DescribeUnassigned(State state, ImmutableArray<NodeName>? candidates)
    {
        if (candidates is { IsEmpty: true })
            return "its Service has externalTrafficPolicy Local, and no eligible node has an endpoint";
        var possible = state.Nodes.Where(n => candidates?.Contains(n) != false).ToList();
        if (possible.Count == 0)
        {
            var reasons = state.Ineligible.Where(n => candidates?.Contains(n.Key) != false).DistinctBy(n => n.Value).Take(MaxNamed);
            return NoNodeReason + string.Concat(reasons.Select(n => $"; node {n.Key}: {n.Value}"));
        }
        var named = string.Join(", ", possible.Take(MaxNamed).Select(n => $"{n} ({state.Failed[n].Reason})"));
        return $"every eligible node has failed: {named}{(possible.Count > MaxNamed ? $" and {possible.Count - MaxNamed} more" : "")}";
    }

    private static bool IsSame(ImmutableArray<NodeName>? a, ImmutableArray<NodeName>? b) =>
        a is { } x && b is { } y ? x.SequenceEqual(y) : a is null && b is null;
}
