using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>
/// A node's state without its flows, address pools and port numbers: pods with their addresses, policies, tunnels and networks. It takes a third of the time
/// of <see cref="NodeHistory.StateAsync(Moment, CancellationToken, PastState)"/>, and so suits questions about all nodes of a cluster.
/// </summary>
public static class NodePlaces
{
    private const int Batch = 4096;

    private static readonly ImmutableHashSet<string> s_others =
    [
        "address-allocated", "address-released", "ofport-taken", "ofport-freed", "flows-changed", "flows-reprogrammed", "drift-found", "foreign-groups-found",
        "foreign-ports-found", "history-gap", "clock-stepped", "cluster-event-observed", "policies-changed",
    ];

    private static readonly EventCriterion s_wanted = new EventCriterion.Any(
        new EventCriterion.Any(
            [.. NodeEvents.Catalog.Manifests.Select(m => m[..m.IndexOf('/')]).Distinct().Except(s_others).Select(name => new EventCriterion.Named(name))]),
        EventNames.Named("policies-changed"));

    /// <param name="through">The last event that counts.</param>
    /// <param name="near">An earlier answer for the same node, from which the fold goes on; null: it begins at the journal's last snapshot.</param>
    /// <param name="passed">Gets each state on the way. Null halves the time, because pods that were gone again are left out then.</param>
    /// <returns>Null: events that it needs were dropped by the journal's retention.</returns>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public static async Task<NodeState?> AtAsync(
        NodeHistory history, long through, NodeState? near, Action<NodeState>? passed, CancellationToken cancellationToken)
    {
        var state = near ?? NodeStateSnapshot.Read(await history.Journal.ReadSnapshotAtAsync(NodeStateSnapshot.Id, through, cancellationToken))
            ?? NodeState.Initial;
        if (near is null && state.Ordering < history.Horizon.DroppedThrough)
            return null;
        for (var next = state.Ordering + 1; next <= through;)
        {
            // Nothing is left of what an attachment was before its detachment.
            var search = new EventSearch(s_wanted, next, through, Batch) { Resets = passed is null ? new EventCriterion.Named("detached") : null };
            var batch = await history.Journal.FindAsync(search, cancellationToken);
            foreach (var e in batch)
            {
                if (!NodeEvents.Catalog.TryDecode(e.Manifest, e.Payload.Span, out var known))
                    continue;
                state = state.Apply(e, known);
                passed?.Invoke(state);
            }
            next = batch.Length == Batch ? batch[^1].Ordering + 1 : long.MaxValue;
        }
        return state;
    }
}
