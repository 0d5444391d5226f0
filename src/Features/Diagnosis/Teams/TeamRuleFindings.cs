using Fabric.CommandLine;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>
/// Describes a drop to a namespace-scoped user (a team). Journals cover all namespaces, so only verdicts at the team's pods are shown in detail.
/// </summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class TeamRuleFindings(
    TeamScope team, PolicyFindings policies, IReadOnlyDictionary<NodeName, NodeHistory> histories, CancellationToken cancellationToken)
{
    /// <param name="chain">Used only to select among the team's own changes.</param>
    /// <param name="atTarget">The denial that would also apply at the target, if the source's policies dropped the packet first.</param>
    /// <param name="last">The last moment of the period.</param>
    public async Task<Finding> DescribeAsync(
        Route route, Leg? leg, Period period, Exchange exchange, CauseChain? chain, PolicyVerdict? atTarget, DateTimeOffset last)
    {
        if (exchange.Fault is not PacketOutcome.Dropped { Ruling: { } verdict } dropped)
        {
            var node = (exchange.Fault as PacketOutcome.Dropped)?.Node ?? (exchange.Fault as PacketOutcome.DroppedByHost)?.Node;
            var reason = node is null
                ? "the pod network has no path to it"
                : $"its {(exchange.HasArrived ? "replies" : "packets")} are dropped on {node.Name}, and not by a policy";
            return new Finding(Cause.Dropped, reason, period, leg) { Remedy = TeamRoutes.AskAdministrators };
        }

        if (verdict.Pod.Namespace != team.Namespace)
            return new Finding(Cause.Policy, TeamFlows.DenialIn(verdict.Pod.Namespace), period, leg) { Remedy = TeamRoutes.AskTeamOf(verdict.Pod.Namespace) };

        // Other features' remedies and notes are about the sender's DNS answers.
        var isSender = verdict.Direction == PolicyDirection.Egress && !exchange.HasArrived;
        var own = isSender ? dropped : dropped with { Explanation = dropped.Explanation! with { Remedy = verdict.Remedy } };
        var notes = isSender ? await ITraceStep.NotesAsync(exchange, histories, last, cancellationToken) : [];
        var finding = policies.Describe(route, leg, period, own, chain, atTarget?.Pod.Namespace == team.Namespace ? atTarget : null);
        return finding with
        {
            Evidence = [.. finding.Evidence, .. notes.Select(Wording.Sentence)],
            Remedy = verdict.Outcome == PolicyOutcome.NoRule ? finding.Remedy : TeamRoutes.AskAdministrators,
        };
    }
}
