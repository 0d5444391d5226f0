using Fabric.FlowRecords;
using Fabric.Messages;

namespace Fabric.Diagnosis.Causes;

/// <summary>A router or a firewall has answered the attempts with an ICMP error.</summary>
internal sealed class IcmpError() : Hypothesis(Symptom.Rejected | Symptom.Refused)
{
    protected override Verdict? Test(Case c)
    {
        if (c.Leg is not { } leg || FindError(c, leg) is not var (kind, from))
            return null;
        // NAT gives an endpoint's errors the address that the client dialled.
        var sender = from == c.Dialled ? leg.Address : from;
        var node = c.Facts.NodeWith(sender) ?? (sender == leg.Address && leg.Target.Pod is null ? leg.Target.Node : null);
        var place = node is not null ? $"on {node}" : sender == leg.Address && leg.Target.Pod is not null ? $"inside {c.Server}" : $"at {sender}";
        var (code, isFirewall) = kind switch
        {
            NetworkErrorKind.IcmpProhibited => ("administratively prohibited", true),
            NetworkErrorKind.IcmpPortUnreachable => ("port unreachable", true),
            NetworkErrorKind.IcmpNoRoute => ("network unreachable", sender == leg.Address),
            _ => ("host unreachable", sender == leg.Address),
        };
        var (router, fact) = (node?.Value ?? $"the router {sender}", $"{sender} answered with the ICMP error \"{code}\".");
        if (isFirewall)
        {
            return c.Explain(place, $"a firewall {place} rejects it", fact) with
            {
                Cause = c.Failure.Cause == Cause.NoListener ? Cause.Refused : c.Failure.Cause,
                Remedy = new Remedy($"Open port {leg.Port} in the firewall {place}. This lists its rules there:",
                    "(nft list ruleset; iptables-save) | grep -i reject"),
            };
        }
        return c.Explain((sender, leg.Address), $"{router} reports {leg.Target} as unreachable").Infer(fact, kind == NetworkErrorKind.IcmpNoRoute
            ? $"There is no route to {leg.Address} on {router}."
            : $"The host is off or does not answer ARP or neighbor discovery, or {router} has a route or a rule that rejects it.") with
        {
            Remedy = new Remedy($"Check the route on {router}:", $"ip route get {leg.Address}"),
        };
    }

    private static (NetworkErrorKind, IpAddress)? FindError(Case c, Leg leg)
    {
        // A Service proxy answers with ICMP errors too, when it has no endpoint. Those are about the Service's address, and not about a pod's.
        var isNearEmptyService = c.Route.Findings.Exists(other => other.Cause == Cause.NoEndpoint
            && (other.Period.Contains(c.Span.From, Facts.CurrentTime) || other.Period.Contains(c.Span.To, Facts.CurrentTime)));
        var recorded = c.TargetErrors.FindLast(error => error.Kind is >= NetworkErrorKind.IcmpNoRoute and <= NetworkErrorKind.IcmpProhibited
            && (error.Peer == leg.Address || leg.Target.Pod is null && !isNearEmptyService));
        return recorded is { Sender: { } sender } ? (recorded.Kind, sender)
            : c.Probe?.Connections.FirstOrDefault(probe => probe.Address == leg.Address) is { IcmpError: { } kind, IcmpSender: { } router } ? (kind, router)
            : null;
    }
}
