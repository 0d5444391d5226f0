using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Turns a policy's rules into those that a node applies.</summary>
/// <remarks>A rule with both numbered and named ports becomes two rules, and each domain name gets its own. A rule that can match nothing is omitted.</remarks>
internal static class RuleCompiler
{
    /// <param name="network">Null: the default network.</param>
    /// <param name="attachments">The policy's NetworkAttachmentDefinitions for the network; empty for the default network.</param>
    /// <param name="allAttachments">All attachments for the network. Named ports of peers that are not selected by labels are looked up on all.</param>
    public static IEnumerable<NodeRule> Compile(
        PolicyDefinition policy, NetworkName? network, ImmutableArray<string> attachments, ImmutableArray<string> allAttachments)
    {
        foreach (var rule in policy.Rules)
        {
            var order = (policy.Tier, rule.Action) is (PolicyTier.NetworkPolicy, PolicyAction.Deny) ? -1 : 0;
            var content = new PolicyRule(0, policy.Ref, rule.Part, rule.Direction, policy.Tier, order, rule.Action, network, null, rule.Ports?.Numbers)
            {
                LogsDrops = policy.LogsDrops && rule.Action == PolicyAction.Deny,
            };
            if (rule.Ports is null or { Numbers.IsEmpty: false } && CreateRule(content, rule.Index, rule.Peers, attachments, []) is { } numbers)
                yield return numbers;
            foreach (var domain in rule.Ports is null or { Numbers.IsEmpty: false } ? rule.Peers?.Domains ?? [] : [])
                yield return new NodeRule(content with { Peers = [], Domain = domain }, rule.Index, [], [], []);
            if (rule.Ports is not { Names: { IsEmpty: false } names })
                continue;
            content = content with { Ports = null, HasNamedPorts = true };
            var named = rule.Direction == PolicyDirection.Ingress
                ? CreateRule(content, rule.Index, rule.Peers, attachments, names)
                : CreateRule(content, rule.Index, NamedPortPeers(rule.Peers, names, allAttachments), attachments, []);
            if (named is not null)
                yield return named;
        }
    }

    /// <summary>The pods that have a port with one of these names. Nodes have no named ports, and in an IP block only pods do.</summary>
    private static RulePeers NamedPortPeers(RulePeers? peers, ImmutableArray<PortName> names, ImmutableArray<string> allAttachments)
    {
        var allPods = PeerSelector.Pods(PodScope.All).WithAttachments(allAttachments);
        var pods = peers is null ? [allPods] : peers.Selectors.Where(s => s.Scope is not null).Concat(peers.Blocks.Select(allPods.WithBlock));
        return new RulePeers([.. pods.Select(selector => selector.WithPorts(names))], []);
    }

    private static NodeRule? CreateRule(
        PolicyRule content, int index, RulePeers? peers, ImmutableArray<string> attachments, ImmutableArray<PortName> portNames)
    {
        if (peers is null)
            return new NodeRule(content, index, [], [], portNames);
        ImmutableArray<PeerSelector> sets =
            [.. peers.Selectors.Select(s => attachments.IsEmpty || !s.Attachments.IsEmpty ? s : s.WithAttachments(attachments)).Distinct()];
        ImmutableArray<RuleBlock> blocks =
        [
            .. peers.Blocks.Select(b => new RuleBlock(b, content, attachments)).Distinct(),
            .. peers.Outside.Select(b => RuleBlock.Outside(b, content.Direction)).Distinct(),
        ];
        ImmutableArray<string> names = [.. sets.Select(s => s.ToString()).Concat(blocks.Select(b => b.Name)).Order(StringComparer.Ordinal)];
        var followed = peers.Outside.IsEmpty ? sets : sets.Add(PeerSelector.Parse(OutsideSets.Nodes));
        return names.IsEmpty ? null : new NodeRule(content with { Peers = names }, index, followed, blocks, portNames);
    }
}
