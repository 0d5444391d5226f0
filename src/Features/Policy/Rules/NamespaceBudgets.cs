using System.Collections.Immutable;
using System.Numerics;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Limits what the policies of each namespace cost a node, and finds those that don't fit. The cheapest policies are admitted first.</summary>
/// <remarks>
/// The unit is an entry: a rule's part in a flow. A policy is first charged for what it says itself, so that the node follows no selector of one that
/// can't fit anyway, and then for its selectors' members. Cluster-wide policies have no budget.
/// </remarks>
internal sealed class NamespaceBudgets(RuleSets sets, PolicyPods pods)
{
    /// <summary>A rule costs more than its flows, because it is compared with the other rules of its pods.</summary>
    private const int RuleEntries = 10;

    /// <summary>Further members of a selector are free. Otherwise a growing cluster, or another namespace, could use up a namespace's budget.</summary>
    public const int MaxSelectorEntries = 250;

    private readonly Dictionary<string, Usage> _usage = new(StringComparer.Ordinal);
    private readonly HashSet<string> _outdated = new(StringComparer.Ordinal);

    /// <summary>The entries of each namespace; null: unlimited.</summary>
    public int? Limit { get; set; }

    public bool IsOverBudget(PolicyRef policy) => policy.Namespace is { } ns && _usage.GetValueOrDefault(ns)?.Rejected.Contains(policy) == true;

    /// <summary>Signals that the policies of a namespace's pods have changed.</summary>
    public void MarkDirty(string ns) => _outdated.Add(ns);

    public void MarkAllDirty() => _outdated.UnionWith(_usage.Keys);

    public void OnMembersChanged(PeerSelector selector, int countBefore)
    {
        if (Math.Min(countBefore, MaxSelectorEntries) != EntriesOf(selector))
            _outdated.UnionWith(_usage.Where(ns => ns.Value.Selectors.Contains(selector)).Select(ns => ns.Key));
    }

    /// <returns>The namespaces in which other policies are over budget than before.</returns>
    public List<string> Update()
    {
        List<string> changed = [];
        foreach (var ns in Limit is null ? [] : _outdated)
        {
            var (old, usage) = (_usage.GetValueOrDefault(ns, Usage.None), UsageOf(ns));
            foreach (var selector in usage.CountedOnly)
                sets.AcquireCount(selector);
            foreach (var selector in old.CountedOnly)
                sets.ReleaseCount(selector);
            if (ReferenceEquals(usage, Usage.None))
                _usage.Remove(ns);
            else
                _usage[ns] = usage;
            if (!old.Rejected.SetEquals(usage.Rejected))
                changed.Add(ns);
        }
        _outdated.Clear();
        return changed;
    }

    private Usage UsageOf(string ns)
    {
        var uses = pods.InScope(ns).SelectMany(pod => pod.Policies).Where(use => use.Definition.Ref.Namespace is not null).CountBy(use => use).ToList();
        if (uses.Count == 0)
            return Usage.None;
        var expanded = ExpandedBlocks(uses.SelectMany(use => use.Key.Network.Rules));
        var policies = uses.GroupBy(use => use.Key.Definition.Ref).Select(policy => new Charge(policy.Key, policy.First().Key.IsAudited,
            policy.Sum(use => EntriesOf(use.Key.Network, use.Value, expanded)),
            [.. policy.SelectMany(use => use.Key.Network.Rules).SelectMany(rule => rule.Selectors)])).ToList();
        var candidates = Admit(policies);
        var admitted = Admit(candidates.Select(policy => policy with { Entries = policy.Entries + policy.Selectors.Sum(EntriesOf) }))
            .Select(policy => policy.Policy).ToHashSet();
        return new Usage([.. policies.Select(policy => policy.Policy).Except(admitted)], [.. candidates.SelectMany(policy => policy.Selectors)],
            [.. candidates.Where(policy => !admitted.Contains(policy.Policy)).SelectMany(policy => policy.Selectors)]);
    }

    /// <summary>Policies in audit mode come last, because they must change no verdict.</summary>
    private List<Charge> Admit(IEnumerable<Charge> policies)
    {
        var (admitted, remaining) = (new List<Charge>(), (long)Limit!.Value);
        foreach (var policy in policies.OrderBy(policy => (policy.IsAudited, policy.Entries)).ThenBy(policy => policy.Policy))
        {
            if (policy.Entries > remaining)
                continue;
            admitted.Add(policy);
            remaining -= policy.Entries;
        }
        return admitted;
    }

    /// <summary>The blocks whose exceptions are subtracted from them, which takes far more flows than listing them.</summary>
    private HashSet<RuleBlock> ExpandedBlocks(IEnumerable<NodeRule> rules)
    {
        var blocks = rules.SelectMany(rule => rule.Blocks.Where(block => !block.Block.Except.IsEmpty).Select(block => (rule.Content.Direction, Block: block)));
        return
        [
            .. from direction in blocks.Distinct().OrderBy(entry => entry.Block.Name, StringComparer.Ordinal).GroupBy(entry => entry.Direction)
               from nested in SetExceptions.ByDepth(direction, entry => entry.Block.Block.Cidr)
               where !sets.ListsExceptions || nested.Depth >= SetExceptions.MaxNestedBlocks
               select nested.Item.Block,
        ];
    }

    private static long EntriesOf(PolicyNetwork network, int selectedPods, HashSet<RuleBlock> expanded)
    {
        var entries = network.Rules.Sum(rule => RuleEntries + rule.Selectors.Length + (rule.Content.Ports ?? []).Sum(EntriesOf)
            + rule.Blocks.Sum(block => expanded.Contains(block) ? block.Block.RemainderCount : 1L + block.Block.Except.Length));
        // Each interface on a user-managed bridge has its own copy of the flows.
        var copies = network.Network is { } name && UserBridgePort.IsPolicyNetwork(name) ? selectedPods : 1;
        return entries * copies + (long)network.Rules.Length * selectedPods;
    }

    /// <summary>A range takes up to two masks for each bit of its size.</summary>
    private static int EntriesOf(PortRange ports) => ports.IsAll ? 1 : Math.Max(1, 2 * BitOperations.Log2((uint)(ports.Last - ports.First + 1)));

    private int EntriesOf(PeerSelector selector) => Math.Min(sets.CountOf(selector), MaxSelectorEntries);

    /// <param name="Selectors">Once for each rule that names them.</param>
    private sealed record Charge(PolicyRef Policy, bool IsAudited, long Entries, ImmutableArray<PeerSelector> Selectors);

    /// <param name="Selectors">The selectors whose members count.</param>
    /// <param name="CountedOnly">Those of rejected policies. They stay followed, so that a policy returns when they shrink.</param>
    private sealed record Usage(HashSet<PolicyRef> Rejected, HashSet<PeerSelector> Selectors, HashSet<PeerSelector> CountedOnly)
    {
        public static Usage None { get; } = new([], [], []);
    }
}
