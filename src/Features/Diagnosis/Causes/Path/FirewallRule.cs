using Fabric.Messages;
using Fabric.Policy;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>A rule of nftables or iptables, on a node or in a pod, was seen to drop a packet of the connection.</summary>
internal sealed class FirewallRule() : Hypothesis(Symptom.Lost | Symptom.Refused | Symptom.Unsent | Symptom.Untranslated | Symptom.LargeLost | Symptom.Reset)
{
    protected override Verdict? Test(Case c)
    {
        var drops = c.Route.Nodes.SelectMany(node => c.Facts.Of(node).FirewallDrops, (node, drop) => (Node: (NodeName?)node, Drop: drop))
            .Where(p => c.Span.Contains(p.Drop.At, Attempt.Tolerance) && c.Failure.Period.Contains(p.Drop.At, Attempt.Tolerance))
            .Concat((c.Probe?.Drops ?? []).Select(drop => (c.Route.Client.Node, drop)))
            .Concat((c.ServerView?.Drops ?? []).Select(drop => (c.Leg!.Target.Node, drop)));
        if (drops.LastOrDefault(p => Concerns(c, p.Item1, p.Item2)) is not (var node, { Rule: var rule } drop))
            return c.Probe is null && !c.Is(Symptom.Reset) && c.Failure.Cause != Cause.NodeDown ? new NotChecked("the firewalls of the pods and nodes") : null;
        var pod = drop.Pod is null ? null : drop.Pod == c.Leg?.Address ? c.Server : Workloads.FromPodName($"{c.Route.Client}");
        var place = pod is null ? $"on {node}" : $"inside {pod}";
        var action = c.Is(Symptom.LargeLost) ? "drops large packets"
            : drop.IsReply ? "drops the replies" : c.Is(Symptom.Refused | Symptom.Rejected | Symptom.Reset) ? "rejects it" : "drops it";
        var chain = $"chain {rule.Chain} of table {rule.Family} {rule.Table}";
        var culprit = rule.Handle == 0 ? $"the policy of {chain}" : rule.Text is null ? $"the rule with handle {rule.Handle} in {chain}" : $"a rule in {chain}";
        var fact = $"At {Time(drop.At)}, {culprit} dropped a packet between {drop.Client} and {drop.Server}{(rule.Text is null ? "." : $": {rule.Text}")}";
        var remedy = new Remedy($"Change that firewall. This lists the chain {place}:",
            $"nft -a list chain {ShellQuote(rule.Family)} {ShellQuote(rule.Table)} {ShellQuote(rule.Chain)}");
        // Between two nodes all packets are traced, so the dropped one may not have been a pod's.
        if (drop.Port == 0 && c.Route.Port > 0)
            return c.Failure.Infer(fact, $"A firewall {place} also drops the packets that carry the pods' traffic.") with { Remedy = remedy };
        return c.Explain((pod ?? $"{node}", rule.Table, rule.Chain), $"a firewall {place} {action} ({chain})", fact) with
        {
            Cause = c.Failure.Cause == Cause.NoListener ? Cause.Refused : c.Failure.Cause, Remedy = remedy,
        };
    }

    private static bool Concerns(Case c, NodeName? node, FirewallDrop drop)
    {
        if (drop.Port == 0 && c.Route.Port > 0)
            return c.Is(Symptom.PathLost | Symptom.LargeLost) && c.Hops.Any(hop => (hop.Node, hop.Destination) == (node, drop.Server));
        var isServer = (drop.Server, drop.Port) == (c.Dialled, c.Route.Port) || (drop.Server, drop.Port) == (c.Leg?.Address, c.Leg?.Port);
        // A node masquerades its pods' packets to the outside and to other nodes.
        var isClient = drop.Client == c.Route.Source || drop.Client == c.Leg?.Packet.Source.Address
            || node != c.Route.Client.Node && c.Facts.NodeWith(drop.Client) is { } sender && sender == c.Route.Client.Node;
        return isServer && isClient && (drop.Pod is not { } pod || c.Route.Client.Addresses.Contains(pod) || pod == c.Leg?.Address);
    }
}
