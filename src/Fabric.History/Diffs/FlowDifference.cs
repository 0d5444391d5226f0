using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>The flows that differ between two moments, each with its owner.</summary>
internal static class FlowDifference
{
    public static async Task<IEnumerable<Change>> ComputeAsync(
        NodeHistory history, NodeState before, NodeState after, DiffScope scope, CancellationToken cancellationToken)
    {
        var removed = before.Flows.Programmed.Except(after.Flows.Programmed);
        var added = after.Flows.Programmed.Except(before.Flows.Programmed);
        return [
            .. await ToChangesAsync(history, before, removed, Change.Removed, scope, cancellationToken),
            .. await ToChangesAsync(history, after, added, Change.Added, scope, cancellationToken),
        ];
    }

    private static async Task<IEnumerable<Change>> ToChangesAsync(NodeHistory history, NodeState state, IReadOnlyCollection<long> ids,
        string change, DiffScope scope, CancellationToken cancellationToken)
    {
        var texts = await history.Journal.ReadTextsAsync(ids, cancellationToken);
        var flows = texts.Values.Select(FlowText.Parse).OrderBy(f => f.Table).ThenByDescending(f => f.Priority)
            .ThenBy(f => f.Text, StringComparer.Ordinal).ToArray();
        var owners = await FlowCauses.FindAsync(history.Journal, state, flows.Select(f => f.Cookie), cancellationToken);
        return
            from flow in flows
            let events = owners.TryGetValue(FlowCauses.IdOf(flow.Cookie), out var owner) ? EventsOf(state, owner) : (CauseSelector?)null
            where scope.IsAbout(events, events is { Stream: { Kind: Port.PersistenceKind } port } ? PodOf(state, port) : null)
            select new Change(new ChangeEntry(change, "flow", "", flow.Text), events);
    }

    private static string? PodOf(NodeState state, PersistenceId port) =>
        state.Ports.GetValueOrDefault(AttachmentId.Parse(port.Key))?.Request?.Pod?.ToString();

    private static CauseSelector EventsOf(NodeState state, PersistenceId owner) =>
        owner.Kind == FlowOwners.NetworkKind && state.Agent is { } agent ? new CauseSelector(NodeNetworks.Id(agent.Node), owner.Key) : new CauseSelector(owner);
}
