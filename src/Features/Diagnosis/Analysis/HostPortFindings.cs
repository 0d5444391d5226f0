using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Explains unanswered connections to a node's address, which the node may forward to a pod with a host port.</summary>
/// <remarks>
/// The journals of an earlier release have no host ports, so <see cref="HostPortRoutes"/> can't follow them. Instead, client-side failures and
/// denials on the node are correlated by time.
/// A route is one client's connections to the destination, and a leg is its branch to one target. An attempt with a null outcome is a policy's denial.
/// </remarks>
internal static class HostPortFindings
{
    public static async Task RefineAsync(EvidenceSource source, ClientRoute route)
    {
        for (var i = 0; i < route.Findings.Count; i++)
        {
            if (route.Findings[i] is { Cause: Cause.NoAnswer, Leg.Port: > 0, Failures: [.., var last] } unanswered && route.Frontends.IsEmpty
                && NodeOf(source, last.Flow.Target) is { } node)
                route.Findings[i] = Describe(route, unanswered, node, await FindDenialAsync(source, route, unanswered, node));
        }
    }

    /// <summary>The node with this address. The flow record is checked first, because the member list has only underlay addresses.</summary>
    private static NodeName? NodeOf(EvidenceSource source, TrafficEnd end) =>
        end.Kind == TrafficEndKind.Node ? end.Node : source.OwnerOf(end.Address) is { } owner && owner.HasAddress(end.Address) ? owner.Name : null;

    /// <summary>A denial on the node that began and ended with the client's failures; null if there is none.</summary>
    private static async Task<Attempt?> FindDenialAsync(EvidenceSource source, ClientRoute route, Finding unanswered, NodeName node)
    {
        var records = await source.QueryAsync([node], EvidenceRoutes.Attempts, _ => source.Range with { OnlyFailed = true });
        var directFlows = route.ClientAttempts.Where(a => a.Node != node).Select(a => (a.Flow.Source.Address, a.Flow.Target.Address, a.Flow.Port)).ToHashSet();
        return Attempt.Extract(records, source.Range)
            .Where(a => a is { Outcome: null, Flow.Target.Pod: not null } && a.Flow.Target.Node == node && a.Protocol == route.Protocol
                && (a.Flow.Source.Address == route.Source || NodeOf(source, a.Flow.Source) is { } sender && sender == route.Client.Node))
            // Packets that were already addressed to the pod when they left the client's node did not use the host port.
            .Where(a => !directFlows.Contains((a.Flow.Source.Address, a.Flow.Target.Address, a.Flow.Port)))
            .GroupBy(a => (a.Flow.Target.Address, a.Flow.Port))
            .SelectMany(OutcomeFindings.SplitAtGaps)
            .FirstOrDefault(denials => Coincide(denials, unanswered))?[^1];
    }

    private static bool Coincide(List<Attempt> denials, Finding unanswered)
    {
        // A denial can follow the last recorded failure: the client retransmits, and that attempt is still pending or has succeeded.
        var afterLastFailure = unanswered.Period with { From = unanswered.Failures[^1].Time };
        return (denials[0].Time - unanswered.Failures[0].Time).Duration() < Attempt.Tolerance
            && afterLastFailure.Contains(denials[^1].Time, 4 * Attempt.Tolerance);
    }

    private static Finding Describe(ClientRoute route, Finding unanswered, NodeName node, Attempt? denial)
    {
        var address = $"{unanswered.Leg!.Address} is an address of {node}";
        if (denial?.Flow is not { } flow)
        {
            return unanswered with
            {
                Evidence = unanswered.Evidence.Add($"{address}. Its firewall and host port rules were not evaluated."),
                // Linux limits its ICMP errors, so some refused datagrams look unanswered.
                LikelyCause = route.Attempts.Exists(p => p.Attempt.Outcome == TrafficOutcome.Refused) ? null
                    : $"A firewall on {node}, or a security group before it, drops {route.PortName}.",
                Remedy = new Remedy($"On {node}, look for a rule that drops the port, or forwards it to a pod that is gone:",
                    $"(nft list ruleset; iptables-save) | grep -w {unanswered.Leg.Port}"),
            };
        }
        return unanswered with
        {
            Cause = Cause.Policy,
            IsUnexplained = false,
            Reason = $"it is forwarded to a host port of {flow.Target}, and {flow.EffectiveDecision?.Reason}",
            Evidence = [$"{address}, which denied attempts from {flow.Source} to {flow.Target} ({flow.PortName}) at the same times."],
            Remedy = new Remedy($"Policies see the client as {flow.Source.Address}. To see what changed and get a suggested rule, run:",
                $"kubectl fabric why {flow.Source.Address} {DiagnosisText.ShellQuote($"{flow.Target}")} "
                + $"--proto {EnumNames.Of(route.Protocol)} --port {flow.Port}"),
        };
    }
}
