using Fabric.FlowRecords;

namespace Fabric.Diagnosis.Causes;

/// <summary>The bridge hands the packets to the node's own network, and they never leave that.</summary>
internal sealed class DroppedOnNode() : Hypothesis(Symptom.Unanswered | Symptom.Rejected)
{
    protected override Verdict? Test(Case c)
    {
        if (c is not { ExitNode: { } node, Leg: { } leg } || NodeLocalServices.MayUse(leg.Address, leg.Port)
            || !c.TargetErrors.Exists(error => error.Kind == NetworkErrorKind.NotForwarded)
            || c.TargetErrors.Exists(error => error.Kind == NetworkErrorKind.Forwarded))
            return null;
        var forwarding = c.Route.Source.IsV6 ? "net.ipv6.conf.all.forwarding" : "net.ipv4.ip_forward";
        return c.Explain((node, leg.Address), $"its packets to {leg.Target} are dropped on {node}",
            "The host's conntrack confirmed none of them, so they did not get through its firewall and routing.") with
        {
            Remedy = new Remedy($"On {node}, check that forwarding is on, and look for a rule or a chain's policy that drops them:",
                $"sysctl {forwarding}; (nft list ruleset; iptables-save) | grep -i drop"),
        };
    }
}
