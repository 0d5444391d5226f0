using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A network policy rule that a node can apply. It is in use while it applies to a pod, and only rules in use are journalled.</summary>
/// <param name="content">The rule as it will be journalled, with its id still 0.</param>
/// <param name="index">Its index among its object's rules of this direction.</param>
/// <param name="portNames">For an ingress rule: the named ports of the selected pod that it matches.</param>
internal sealed class NodeRule(
    PolicyRule content, int index, ImmutableArray<PeerSelector> selectors, ImmutableArray<RuleBlock> blocks, ImmutableArray<PortName> portNames)
{
    public int Index => index;

    public PolicyRule Content { get; private set; } = content;

    /// <summary>Unique among a node's rules.</summary>
    public RuleKey Key { get; } = RuleKey.Of(content);

    /// <summary>The sets in <see cref="PolicyRule.UsedSets"/> whose members depend on pods and nodes.</summary>
    public ImmutableArray<PeerSelector> Selectors => selectors;

    /// <summary>The sets in <see cref="PolicyRule.Peers"/> that are fixed IP blocks, apart from adjustments for nodes.</summary>
    public ImmutableArray<RuleBlock> Blocks => blocks;

    public int RefCount { get; set; }

    /// <summary>The rule's id in the journal and the flows; 0 until one is assigned.</summary>
    public uint Id { get; set; }

    /// <summary>The rule in the journal's state that is known to be equal; null if it must be compared again.</summary>
    public PolicyRule? Journalled { get; set; }

    /// <returns>Whether the order changed.</returns>
    public bool Reorder(int order)
    {
        if (Content.Order == order)
            return false;
        Content = Content with { Order = order };
        Journalled = null;
        return true;
    }

    /// <summary>How the rule applies to a pod: once, or once for each port that it names and the pod has.</summary>
    public IEnumerable<PortRange?> PortsOf(PodInfo pod) => portNames.IsEmpty
        ? [null]
        : pod.Ports.Where(port => portNames.Any(name => name.Matches(port))).Select(port => (PortRange?)port.Port).Distinct();
}

/// <summary>The identity of a rule, which stays the same when its content changes, so that the rule keeps its id.</summary>
internal readonly record struct RuleKey(PolicyRef Policy, string Part, NetworkName? Network, bool HasNamedPorts, string? Domain) : IComparable<RuleKey>
{
    public static RuleKey Of(PolicyRule rule) => new(rule.Policy, rule.Part, rule.Network, rule.HasNamedPorts, rule.Domain);

    public int CompareTo(RuleKey other)
    {
        var order = Policy.CompareTo(other.Policy);
        order = order != 0 ? order : string.CompareOrdinal(Part, other.Part);
        order = order != 0 ? order : Nullable.Compare(Network, other.Network);
        order = order != 0 ? order : string.CompareOrdinal(Domain, other.Domain);
        return order != 0 ? order : HasNamedPorts.CompareTo(other.HasNamedPorts);
    }
}
