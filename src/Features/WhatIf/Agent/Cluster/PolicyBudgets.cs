using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>Finds the policies that exceed their namespace's budget on each node, at one stage of a change, with the agents' own accounting.</summary>
internal sealed class PolicyBudgets
{
    /// <summary>A budget depends only on the size of a set. These have each size up to the largest that is charged.</summary>
    private static readonly ImmutableSortedSet<PolicyPeer>[] s_setsBySize = BuildSets();

    private readonly ObjectSet _objects;
    private readonly ClusterNodes _nodes;
    private readonly NodePolicies _compiler;
    private readonly ILookup<string?, PolicyRef> _policies;
    private readonly ILookup<string, Pod> _byNamespace;
    private readonly ILookup<(string Namespace, string? Node), Pod> _byNode;
    private readonly Dictionary<string, ImmutableSortedSet<PolicyRef>> _byVariants = [];
    private readonly Dictionary<(string? Node, string Variant), ImmutableSortedSet<PolicyRef>> _byPod = [];
    private readonly Dictionary<PeerSelector, int> _sizes = [];

    /// <param name="pods">Those that run at this stage.</param>
    public PolicyBudgets(Scenario scenario, ObjectSet objects, IEnumerable<Pod> pods)
    {
        var layout = scenario.Nodes.Layout;
        (_objects, _nodes, _compiler) = (objects, scenario.Nodes, new NodePolicies(layout.PolicyBudget));
        _compiler.SetListsExceptions(layout.ListsExceptions);
        CompiledPolicies.Load(_compiler, objects, scenario.Live.Attachments, _nodes);
        _policies = objects.Policies.Values.ToLookup(policy => policy.Ref.Namespace, policy => policy.Ref);
        _byNamespace = pods.ToLookup(pod => pod.Namespace);
        _byNode = Pods.Where(pod => pod.Node is not null).ToLookup(pod => (pod.Namespace, pod.Node));
    }

    public IEnumerable<Pod> Pods => _byNamespace.SelectMany(pods => pods);

    /// <summary>The policies that are over budget on a pod's node while it runs there. A pod whose node is not known has one to itself.</summary>
    public ImmutableSortedSet<PolicyRef> Of(Pod pod)
    {
        if (!_byPod.TryGetValue((pod.Node, pod.Variant), out var known))
            _byPod[(pod.Node, pod.Variant)] = known = On(pod.Namespace, pod.Node, pod);
        return known;
    }

    /// <summary>A namespace's policies that are over budget on a node.</summary>
    /// <param name="guests">Pods that run there too, unless the node has their like.</param>
    public ImmutableSortedSet<PolicyRef> On(string ns, string? node, params Pod[] guests)
    {
        if (!_policies.Contains(ns))
            return [];
        var residents = _byNode[(ns, node)];
        Pod[] pods = [.. residents, .. guests.ExceptBy(residents.Select(pod => pod.Variant), pod => pod.Variant)];
        var variants = string.Join('\n', pods.Select(pod => pod.Variant).Order(StringComparer.Ordinal));
        if (!_byVariants.TryGetValue(variants, out var known))
            _byVariants[variants] = known = Charge(ns, pods);
        return known;
    }

    /// <summary>Whether a policy changes verdicts, which one in audit mode does not.</summary>
    public bool IsEnforced(PolicyRef policy) => !_objects.Policies[new ObjectId(policy.Kind, policy.Namespace, policy.Name)].IsAudited;

    private static ImmutableSortedSet<PolicyPeer>[] BuildSets()
    {
        List<ImmutableSortedSet<PolicyPeer>> sets = [[]];
        for (var size = 1u; size <= NodePolicies.MaxChargedMembers; size++)
            sets.Add(sets[^1].Add(StatePolicies.PeerAt(IpAddress.V4(size))));
        return [.. sets];
    }

    private ImmutableSortedSet<PolicyRef> Charge(string ns, Pod[] pods)
    {
        foreach (var (index, pod) in pods.Index())
            _compiler.SetPod(pod.Info with { Name = $"{index}" });
        // Counting the members of selectors is slow, and most namespaces fit however many there are.
        var rejected = Rejected(_ => NodePolicies.MaxChargedMembers).IsEmpty ? [] : Rejected(SizeOf);
        foreach (var (index, _) in pods.Index())
            _compiler.RemovePod(ns, $"{index}");
        return rejected;

        ImmutableSortedSet<PolicyRef> Rejected(Func<PeerSelector, int> sizeOf)
        {
            foreach (var selector in _compiler.FollowedSelectors)
                _compiler.SetMembers(selector, s_setsBySize[sizeOf(selector)]);
            return [.. _policies[ns].Where(_compiler.IsOverBudget)];
        }
    }

    private int SizeOf(PeerSelector selector)
    {
        if (_sizes.TryGetValue(selector, out var known))
            return known;
        var members = selector.Scope is not { } scope ? CompiledPolicies.HostsOf(selector, _objects, _nodes)
            : (scope.Namespace is { } ns ? _byNamespace[ns] : Pods).Where(pod => _objects.Selects(scope, pod)).SelectMany(pod => selector.PeersOf(pod.Info));
        return _sizes[selector] = members.Take(NodePolicies.MaxChargedMembers).Count();
    }
}
