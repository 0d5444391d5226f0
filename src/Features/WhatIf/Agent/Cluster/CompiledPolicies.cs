using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>One version of the policies, compiled as a node does it, for one pod of each variant.</summary>
/// <remarks>The sets of pod selectors stay empty. An address does not identify a pod over a week, so each peer is matched by its labels.</remarks>
internal sealed class CompiledPolicies
{
    private readonly Dictionary<(string Variant, string OverBudget), string> _names = [];
    private readonly PolicyBudgets? _budgets;

    /// <param name="budgets">Null if namespaces have none.</param>
    public CompiledPolicies(
        ObjectSet objects, IEnumerable<Pod> pods, IReadOnlyDictionary<string, NetworkName?> attachments, ClusterNodes nodes, PolicyBudgets? budgets = null)
    {
        _budgets = budgets;
        var overBudget = new Dictionary<string, ImmutableSortedSet<PolicyRef>>();
        var compiler = new NodePolicies { IsOverBudgetFor = (pod, policy) => overBudget[pod.Name].Contains(policy) };
        Load(compiler, objects, attachments, nodes);
        foreach (var pod in pods.Where(pod => pod.Origin != PodOrigin.Unknown).DistinctBy(KeyOf))
        {
            var name = _names[KeyOf(pod)] = $"{_names.Count}";
            overBudget[name] = budgets?.Of(pod) ?? [];
            compiler.SetPod(pod.Info with { Name = name });
        }
        foreach (var selector in compiler.PendingSelectors)
            compiler.SetMembers(selector, [.. HostsOf(selector, objects, nodes)]);
        PodSelectors = compiler.FollowedSelectors.Where(selector => selector.Scope is not null).ToDictionary(selector => $"{selector}");
        HostSets = [.. compiler.FollowedSelectors.Where(selector => selector.SelectsHosts).Select(selector => $"{selector}")];
        State = PolicyState.Empty.Apply(1, compiler.ChangeFrom(PolicyState.Empty, "predicted"));
    }

    public PolicyState State { get; }

    /// <summary>By the names of their sets.</summary>
    public Dictionary<string, PeerSelector> PodSelectors { get; }

    /// <summary>The names of the sets of nodes and of the API server.</summary>
    public HashSet<string> HostSets { get; }

    /// <summary>Gives a compiler everything but pods and the members of sets.</summary>
    public static void Load(NodePolicies compiler, ObjectSet objects, IReadOnlyDictionary<string, NetworkName?> attachments, ClusterNodes nodes)
    {
        compiler.SetNodes(nodes.Layout.Peers, nodes.Layout.ClusterCidrs);
        foreach (var (name, labels) in objects.Namespaces)
            compiler.SetNamespace(name, labels);
        foreach (var (attachment, network) in attachments)
            compiler.SetAttachmentNetwork(attachment, network);
        foreach (var policy in objects.Policies.Values)
            compiler.Set(policy);
    }

    /// <summary>The members of a set of nodes, or of the API server's; none for a set of pods.</summary>
    public static IEnumerable<PolicyPeer> HostsOf(PeerSelector selector, ObjectSet objects, ClusterNodes nodes)
    {
        var selected = nodes.Objects.Values.Where(node => selector.NodeLabels?.Matches(nodes.LabelsOf(node.Metadata.Name)) == true);
        var addresses = selector.IsApiServer ? objects.ApiServers : selected.SelectMany(node => node.IpAddresses());
        return addresses.Distinct().Select(address => StatePolicies.PeerAt(address));
    }

    /// <summary>Equal for pods that have the same policies here.</summary>
    public (string Variant, string OverBudget) KeyOf(Pod pod) => (pod.Variant, _budgets?.Of(pod) is { IsEmpty: false } some ? string.Join(',', some) : "");

    /// <returns>Null if no policy selects the pod.</returns>
    public PodPolicies? Of(Pod? pod, NetworkName? network) => pod is not null && _names.TryGetValue(KeyOf(pod), out var name)
        ? State.Pods.GetValueOrDefault(PodPolicies.KeyOf(pod.Namespace, name, network)) : null;

    public IEnumerable<(PolicyRule Rule, PortRange? NamedPort)> RulesOf(PodPolicies? pod, PolicyDirection direction) =>
        (pod?.Rules ?? []).Select(applied => (Rule: State.Rules[applied.Rule], applied.Port)).Where(entry => entry.Rule.Direction == direction);

    /// <summary>The address ranges that a pod's rules name.</summary>
    public IEnumerable<Cidr> BlocksOf(PodPolicies? pod, PolicyDirection direction) => RulesOf(pod, direction)
        .SelectMany(entry => entry.Rule.Peers ?? []).SelectMany(set => State.Sets.GetValueOrDefault(set, [])).Select(peer => peer.Block);

    /// <summary>Equal for the same rules in different compilations, whose ids differ.</summary>
    public string Fingerprint(PodPolicies? pod, PolicyDirection direction)
    {
        var isIsolated = (direction == PolicyDirection.Ingress ? pod?.IsIngressIsolated : pod?.IsEgressIsolated) == true;
        var rules = RulesOf(pod, direction).Select(entry => (entry.Rule.Tier, entry.Rule.Order, Text: Describe(entry.Rule, entry.NamedPort)));
        var sorted = rules.OrderBy(rule => (rule.Tier, rule.Order)).ThenBy(rule => rule.Text, StringComparer.Ordinal);
        return string.Join('\n', sorted.Select(rule => $"{rule.Tier} {rule.Text}").Prepend($"{isIsolated}"));

        static string Describe(PolicyRule rule, PortRange? namedPort) =>
            $"{rule.Action} {PolicyFormatter.Peers(rule.Peers, rule.Domain)} {PolicyFormatter.Ports(rule.Ports, rule.HasNamedPorts, [])} {namedPort}";
    }
}
