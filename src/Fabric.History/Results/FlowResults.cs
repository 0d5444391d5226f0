using System.Globalization;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Builds the API response that lists the flows on the bridge, each with its cause.</summary>
public static class FlowResults
{
    /// <param name="programmed">The flows that Fabric programmed, in ovs-ofctl syntax.</param>
    /// <exception cref="JournalException">The causes can't be read from the journal.</exception>
    public static async Task<FlowsResult> BuildAsync(
        TimestampedState snapshot, IEnumerable<string> programmed, INodeJournal journal, CancellationToken cancellationToken)
    {
        var drift = snapshot.State.Drift;
        var missing = drift?.Found.Missing.ToHashSet() ?? [];
        var fabricFlows = programmed.Where(text => !missing.Contains(text)).Select(FlowText.Parse).ToArray();
        var causes = await FlowCauses.FindAsync(journal, snapshot.State, fabricFlows.Select(f => f.Cookie), cancellationToken);
        var entries = fabricFlows.Select(f => (Flow: f, Entry: FabricEntry(f, snapshot.State, causes)))
            .Concat(drift?.Found.Found.Select(FlowText.Parse).Select(f => (Flow: f, Entry: ForeignEntry(f, drift.FoundAt))) ?? []);
        return new FlowsResult(snapshot.At, snapshot.Node, snapshot.State.Bridge.Configured?.Bridge,
            [
                .. entries.OrderBy(f => f.Flow.Table).ThenByDescending(f => f.Flow.Priority).ThenBy(f => f.Flow.Text, StringComparer.Ordinal)
                    .Select(f => f.Entry),
            ],
            drift is null ? null : new DriftInfo(drift.FoundAt, drift.Found.FoundCount, drift.Found.MissingCount, drift.Found.Missing),
            snapshot.AsOf);
    }

    private static FlowEntry FabricEntry(FlowText flow, NodeState state, IReadOnlyDictionary<ulong, PersistenceId> causes)
    {
        PersistenceId? owner = causes.TryGetValue(FlowCauses.IdOf(flow.Cookie), out var entity) ? entity : null;
        return Entry(flow, owner, FlowOwners.DisplayName(state, owner), null);
    }

    private static FlowEntry ForeignEntry(FlowText flow, DateTimeOffset since) => Entry(flow, null, "foreign", since);

    private static FlowEntry Entry(FlowText flow, PersistenceId? owner, string cause, DateTimeOffset? foreignSince) => new(
        flow.Table, flow.Priority, string.Create(CultureInfo.InvariantCulture, $"0x{flow.Cookie:x}"), flow.Match, flow.Actions,
        owner, cause, foreignSince);
}
