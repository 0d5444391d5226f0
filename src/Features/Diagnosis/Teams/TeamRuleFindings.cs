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
    /// <param name="chain">The events that caused the drop. Used only to select among the team's own changes.</param>
    /// <param name="targetDenial">The denial that would also apply at the target, if the source's policies dropped the packet first.</param>
    /// <param name="last">The last moment of the period.</param>
    public async Task<Finding> DescribeAsync(
        ClientRoute route, Leg? leg, Period period, Exchange exchange, CauseChain? chain, PolicyVerdict? targetDenial, DateTimeOffset last)
    {
        if (exchange.Fault is not PacketOutcome.Dropped { PolicyVerdict: { } verdict } dropped)
        {
            var node = (exchange.Fault as PacketOutcome.Dropped)?.Node ?? (exchange.Fault as PacketOutcome.DroppedByHost)?.Node;
            var reason = node is null
                ? "the pod network has no path to it"
                : $"its {(exchange.HasArrived ? "replies" : "packets")} are dropped on {node.Name}, and not by a policy";
            return new Finding(Cause.Dropped, RuleFindings.PlaceOfDrop(exchange), reason, period, leg) { Remedy = TeamRouteFilter.AdminReferral };
        }

        if (verdict.Pod.Namespace != team.Namespace)
        {
            var referral = TeamRouteFilter.TeamReferral(verdict.Pod.Namespace);
            return new Finding(Cause.Policy, verdict.Pod.Namespace, TeamFlows.DenialReason(verdict.Pod.Namespace), period, leg) { Remedy = referral };
        }

        // Show other features' remedies and notes only if the team's pod is the sender, because they reveal the sender's DNS answers.
        var isSender = verdict.Direction == PolicyDirection.Egress && !exchange.HasArrived;
        // The peers of a cluster-wide rule would reveal other namespaces' labels.
        var ownRules = dropped.WithVerdict(verdict with { NearMisses = verdict.NearMisses.RemoveAll(miss => miss.Rule.Policy.Namespace is null) });
        var visibleDrop = isSender ? ownRules : ownRules with { Explanation = ownRules.Explanation! with { Remedy = verdict.Remedy } };
        var notes = isSender ? await ITraceStep.CollectNotesAsync(exchange, histories, last, cancellationToken) : [];
        var finding = policies.Describe(route, leg, period, visibleDrop, chain, targetDenial?.Pod.Namespace == team.Namespace ? targetDenial : null);
        return finding with
        {
            Evidence = [.. finding.Evidence, .. notes.Select(DiagnosisText.Sentence)],
            Remedy = verdict.Outcome == PolicyOutcome.NoRule || verdict.Rule?.Policy.Namespace is not null ? finding.Remedy : TeamRouteFilter.AdminReferral,
        };
    }
}
