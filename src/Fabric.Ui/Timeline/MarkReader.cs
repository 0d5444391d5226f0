using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Timeline;

/// <summary>Finds the events in a journal that get a marker on the timeline.</summary>
internal static class MarkReader
{
    /// <summary>The limit per read of a journal. The newest events are kept.</summary>
    private const int MaxMarks = 5000;

    private static readonly EventCriterion[] s_faultsAndRestarts =
    [
        new EventCriterion.Any([.. new[]
        {
            "attachment-failed", "drift-found", "foreign-groups-found", "attachments-stranded", "history-gap", "history-missing", "journal-replaced",
            "removed-from-cluster", "peer-path-changed", "agent-started", "agent-stopped", "switch-lost", "switch-recovered",
        }.Select(name => new EventCriterion.ManifestName(name))]),
        EventNames.Named("agent-unreachable"), EventNames.Named("agent-gone"),
        // Copies of cluster events that report a node failure.
        new EventCriterion.All(new EventCriterion.ManifestName("cluster-event-observed"), new EventCriterion.PayloadContains("\"member-unreachable/1\"")),
    ];

    // Pod churn also causes policies-changed events, so only the reason text identifies a change to a policy object.
    private static readonly EventCriterion s_policies = new EventCriterion.All(
        EventNames.Named("policies-changed"),
        new EventCriterion.Any([.. PolicyKinds.All.Select(kind => new EventCriterion.PayloadContains($"\"because\":\"{kind.Kind} "))]));

    private static readonly EventCriterion s_marked = new EventCriterion.Any([.. s_faultsAndRestarts, s_policies]);

    public static async Task<ImmutableArray<Mark>> ReadAsync(NodeJournal journal, long afterOrdering, CancellationToken cancellationToken)
    {
        var found = await journal.History.FindAsync(new EventSearch(s_marked, afterOrdering + 1, Limit: MaxMarks, NewestFirst: true), cancellationToken);
        return
        [
            .. from e in (await WithoutFirstConnectionsAsync(journal.History, found, cancellationToken)).Reverse()
               let kind = KindOf(e.Event)
               where kind is not null
               select new Mark(e.Envelope.Hlc.Time, kind.Value, journal.Node, e.Ordering, TextOf(e.Event)),
        ];
    }

    /// <summary>Removes the SwitchRecovered events that only record a starting agent's first connection to Open vSwitch.</summary>
    private static async Task<ImmutableArray<RecordedEvent>> WithoutFirstConnectionsAsync(
        NodeHistory history, ImmutableArray<RecordedEvent> events, CancellationToken cancellationToken)
    {
        foreach (var recovery in events.Where(e => e.Event is NodeEvent.SwitchRecovered))
        {
            var before = await history.ReadBackwardAsync(recovery.Envelope.Stream, recovery.Ordering - 1, cancellationToken)
                .FirstOrDefaultAsync(e => e.Event is NodeEvent.SwitchLost or NodeEvent.SwitchRecovered, cancellationToken);
            if (before?.Event is not NodeEvent.SwitchLost)
                events = events.Remove(recovery);
        }
        return events;
    }

    private static MarkKind? KindOf(IEvent e) => e switch
    {
        PoliciesChanged => MarkKind.Policy,
        NodeEvent.AgentStarted or NodeEvent.AgentStopped or NodeEvent.SwitchLost or NodeEvent.SwitchRecovered => MarkKind.Restart,
        // A graceful stop, as in a rollout, already has a marker from that agent's own journal.
        AgentEvent.AgentGone { UnreachableFrom.IsEmpty: true } => null,
        // These events report the end of a fault.
        FlowEvent.DriftFound { FoundCount: 0, MissingCount: 0 } or NodeEvent.PeerPathChanged { State: "up" } => null,
        _ => MarkKind.Fault,
    };

    private static string TextOf(IEvent e) => e switch
    {
        PoliciesChanged change => change.Reason,
        AgentEvent agent => agent.Description,
        ClusterEventObserved copy => copy.Description,
        _ => e.Describe(),
    };
}
