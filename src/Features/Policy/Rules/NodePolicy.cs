using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A policy with its rules for each network that it applies to.</summary>
/// <param name="attachmentNetworks">The virtual network of each network attachment.</param>
internal sealed class NodePolicy(PolicyDefinition definition, IReadOnlyDictionary<string, NetworkName> attachmentNetworks)
{
    private ImmutableArray<PolicyNetwork>? _networks;
    private int _firstIngress;
    private int _firstEgress;

    public PolicyDefinition Definition => definition;

    /// <summary>The number of positions that its ingress rules take in the evaluation order, including rules that match nothing.</summary>
    public int IngressSlots { get; } = SlotsOf(definition, PolicyDirection.Ingress);

    /// <inheritdoc cref="IngressSlots"/>
    public int EgressSlots { get; } = SlotsOf(definition, PolicyDirection.Egress);

    /// <summary>The rules for each network, compiled on first use: most of a cluster's policies select no pod of this node.</summary>
    public ImmutableArray<PolicyNetwork> Networks
    {
        get
        {
            if (_networks is { } cached)
                return cached;
            ImmutableArray<PolicyNetwork> networks = definition.Attachments is { } attachments
                ? [.. attachments.Where(attachmentNetworks.ContainsKey).GroupBy(a => attachmentNetworks[a]).OrderBy(g => g.Key)
                    .Select(g => new PolicyNetwork(g.Key, [.. g], [.. RuleCompiler.Compile(definition, g.Key, [.. g], AttachmentsOf(g.Key))]))]
                : [new PolicyNetwork(null, [], [.. RuleCompiler.Compile(definition, null, [], [])])];
            _networks = networks;
            Reorder(networks);
            return networks;
        }
    }

    /// <summary>Sets where a ClusterNetworkPolicy's rules start in the evaluation order. Other policies are additive, so they have no order.</summary>
    /// <returns>Whether a compiled rule moved.</returns>
    public bool SetFirstOrders(int firstIngress, int firstEgress)
    {
        if ((_firstIngress, _firstEgress) == (firstIngress, firstEgress))
            return false;
        (_firstIngress, _firstEgress) = (firstIngress, firstEgress);
        return _networks is { } networks && Reorder(networks);
    }

    private ImmutableArray<string> AttachmentsOf(NetworkName network) => [.. attachmentNetworks.Where(a => a.Value == network).Select(a => a.Key)];

    private static int SlotsOf(PolicyDefinition policy, PolicyDirection direction) =>
        policy.Tier == PolicyTier.NetworkPolicy ? 0 : policy.Rules.Where(r => r.Direction == direction).Select(r => r.Index + 1).DefaultIfEmpty().Max();

    private bool Reorder(ImmutableArray<PolicyNetwork> networks)
    {
        if (definition.Tier == PolicyTier.NetworkPolicy)
            return false;
        var hasMoved = false;
        foreach (var rule in networks.SelectMany(n => n.Rules))
            hasMoved |= rule.Reorder((rule.Content.Direction == PolicyDirection.Ingress ? _firstIngress : _firstEgress) + rule.Index);
        return hasMoved;
    }
}

/// <param name="Network">Null: the default network.</param>
/// <param name="Attachments">The policy's network attachments for this network.</param>
internal sealed record PolicyNetwork(NetworkName? Network, ImmutableArray<string> Attachments, ImmutableArray<NodeRule> Rules)
{
    /// <summary>What replaces the rules if they exceed the budget. It fails closed: a direction with a Deny rule denies everything.</summary>
    public ImmutableArray<NodeRule> OverBudgetRules { get; } =
    [
        .. Rules.Where(rule => rule.Content.Action == PolicyAction.Deny).DistinctBy(rule => rule.Content.Direction)
            .Select(rule => new NodeRule(rule.Content with { Peers = null, Ports = null, HasNamedPorts = false }, rule.Index, [], [], [])),
    ];
}

/// <summary>A policy that selects a pod on one network.</summary>
/// <param name="IsAudited">Whether the policy is in audit mode, by its own annotation or by its namespace's.</param>
internal readonly record struct SelectingPolicy(NodePolicy Policy, PolicyNetwork Network, bool IsAudited)
{
    public PolicyDefinition Definition => Policy.Definition;
}
