using System.Runtime.InteropServices;
using Fabric.Actors;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Finds the outages of Open vSwitch and of other nodes in a node's own journal.</summary>
internal static class JournalFaults
{
    private const int MaxEvents = 2000;

    /// <summary>The key of Open vSwitch's outages. The other keys are node names.</summary>
    private const string SwitchKey = "";

    private static readonly EventCriterion s_events = new EventCriterion.Any(
        new EventCriterion.ManifestName("switch-lost"), new EventCriterion.ManifestName("switch-recovered"),
        new EventCriterion.All(new EventCriterion.ManifestName("cluster-event-observed"),
            new EventCriterion.Any(new EventCriterion.PayloadContains("\"member-unreachable/1\""), new EventCriterion.PayloadContains("\"member-up/1\""))));

    public static async Task<IEnumerable<NodeFault>> ReadAsync(NodeHistory history, CancellationToken cancellationToken)
    {
        var log = new PeriodLog<string, NodeFault>();
        foreach (var (envelope, e) in (await history.FindAsync(new EventSearch(s_events, Limit: MaxEvents, NewestFirst: true), cancellationToken)).Reverse())
        {
            switch (Unwrap(e))
            {
                case NodeEvent.SwitchLost lost when !log.IsOpen(SwitchKey):
                    log.Set(SwitchKey, envelope.Hlc.Time, new NodeFault(FaultKind.Switch, envelope.Hlc.Time, $"The agent reports: {lost.Reason}"));
                    break;
                case NodeEvent.SwitchRecovered:
                    log.Set(SwitchKey, envelope.Hlc.Time);
                    break;
                case MembershipEvent.MemberUnreachable member:
                    log.Set(member.Node.Value, member.Since, new NodeFault(FaultKind.Member, member.Since, member.Reason, member.Node));
                    break;
                case MembershipEvent.MemberUp member:
                    log.Set(member.Node.Value, member.Since);
                    break;
            }
        }
        return log.All.Select(entry => entry.Value with { To = entry.Period.IsOpen ? null : entry.Period.To });
    }

    private static IEvent Unwrap(IEvent e) =>
        e is ClusterEventObserved copy && ClusterEvents.Catalog.TryDecode(copy.Manifest, JsonMarshal.GetRawUtf8Value(copy.Payload), out var decoded)
            ? decoded
            : e;
}
