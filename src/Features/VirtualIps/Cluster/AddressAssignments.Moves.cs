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

    private const string NoNode = "no node may announce virtual IPs";

    /// <summary>The required moves, as one event for each reason.</summary>
    /// <param name="state">Already excludes the nodes that have failed or are no longer eligible.</param>
    /// <param name="sync">The candidates for each address, and why nodes are not eligible; null: unchanged.</param>
    private static IEnumerable<IEvent> Moves(State state, Command.Sync? sync, DateTimeOffset at)
    {
        var load = new NodeLoad(state.Nodes.Where(state.IsFit));
        var moves = new List<(AssignedAddress To, string Reason)>();
        var homeless = new List<(IpAddress Address, Assignment? Before, ImmutableArray<NodeName>? Among)>();
        IEnumerable<(IpAddress Address, ImmutableArray<NodeName>? Among)> wanted =
            sync is null ? state.Places.Select(p => (p.Key, p.Value.Among)) : sync.Wanted.Select(w => (w.Key, w.Value));
        foreach (var (address, among) in wanted)
        {
            var before = state.Places.GetValueOrDefault(address);
            if (before?.Node is not { } node || among?.Contains(node) == false || !load.Add(node))
                homeless.Add((address, before, among));
            else if (IsChanged(address, before, among))
                moves.Add((new AssignedAddress(address, node, among, BindingOf(address, before)), before.Reason));
        }
        foreach (var (address, before, among) in homeless)
        {
            var to = load.Choose(address, among);
            var details = sync?.Details.GetValueOrDefault(address);
            var reason = to is not null ? WhyHere(state, sync, before, among, details?.WhyNotHere)
                // Only a command with details knows why the list is empty.
                : details is null && among is { IsEmpty: true } && before is { Among.IsEmpty: true } ? before.Reason
                : details?.WhyNowhere ?? WhyNowhere(state, among);
            if (before is not null && to is null && before.Node is null && before.Reason == reason && !IsChanged(address, before, among))
                continue;
            if (to is { } node)
                load.Add(node);
            moves.Add((new AssignedAddress(address, to, among, BindingOf(address, before)), reason));
        }
        var bytes = 0;
        return moves.Take(MaxMoves).TakeWhile((m, index) => (bytes += ListBytes(m.To)) <= MaxListBytes || index == 0).ToList()
            .GroupBy(m => m.Reason).Select(m => new AssignmentEvent.AddressesAssigned([.. m.Select(x => x.To)], m.Key, at));

        AddressBinding? BindingOf(IpAddress address, Assignment? before) => sync?.Details.GetValueOrDefault(address) is { } now ? now.Binding : before?.Binding;

        bool IsChanged(IpAddress address, Assignment before, ImmutableArray<NodeName>? among) =>
            !IsSame(before.Among, among) || before.Binding != BindingOf(address, before);
    }

    /// <summary>The size of an address's lists as JSON, where each name has two quotes and a comma.</summary>
    private static int ListBytes(AssignedAddress placed) =>
        (placed.Among ?? []).Select(n => n.Value).Concat(placed.Binding?.Interfaces ?? []).Concat(placed.Binding?.Ports ?? []).Sum(name => name.Length + 3);

    private static string WhyHere(State state, Command.Sync? sync, Assignment? before, ImmutableArray<NodeName>? among, string? whyNot)
    {
        if (before?.Node is not { } node)
            return before is null ? "it is new" : "a node may announce it again";
        if (state.Failed.TryGetValue(node, out var failure))
            return $"node {node} can't: {failure.Reason}";
        if (among?.Contains(node) == false && state.Nodes.Contains(node))
            return whyNot is null ? $"node {node} has no endpoint of its Service any more" : $"node {node} is no longer eligible: {whyNot}";
        return $"node {node} is no longer eligible: {sync?.Nodes.GetValueOrDefault(node) ?? "it is no member"}";
    }

    private static string WhyNowhere(State state, ImmutableArray<NodeName>? among)
    {
        if (among is { IsEmpty: true })
            return "its Service has externalTrafficPolicy Local, and no eligible node has an endpoint";
        var possible = state.Nodes.Where(n => among?.Contains(n) != false).ToList();
        var named = string.Join(", ", possible.Take(MaxNamed).Select(n => $"{n} ({state.Failed[n].Reason})"));
        return possible.Count == 0 ? NoNode : $"none of {named}{(possible.Count > MaxNamed ? $" and {possible.Count - MaxNamed} more" : "")} can";
    }

    private static bool IsSame(ImmutableArray<NodeName>? a, ImmutableArray<NodeName>? b) =>
        a is { } x && b is { } y ? x.SequenceEqual(y) : a is null && b is null;
}
