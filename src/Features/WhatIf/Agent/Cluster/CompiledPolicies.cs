using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>One version of the policies, compiled as a node does it, for one pod of each variant.</summary>
/// <remarks>The sets of pod selectors stay empty. An address does not identify a pod over a week, so each peer is matched by its labels.</remarks>
internal sealed class CompiledPolicies
{
    private readonly Dictionary<string, string> _names = [];

    public CompiledPolicies(ObjectSet objects, IEnumerable<Pod> pods, IReadOnlyDictionary<string, NetworkName?> attachments, ClusterNodes nodes)
    {
        var compiler = new NodePolicies();
        compiler.SetNodes(nodes.Layout.Peers, nodes.Layout.ClusterCidrs);
        foreach (var (name, labels) in objects.Namespaces)
            compiler.SetNamespace(name, labels);
        foreach (var (attachment, network) in attachments)
            compiler.SetAttachmentNetwork(attachment, network);
        foreach (var policy in objects.Policies.Values)
            compiler.Set(policy);
        foreach (var pod in pods.Where(pod => pod.Origin != PodOrigin.Unknown).DistinctBy(pod => pod.Variant))
            compiler.SetPod(pod.Info with { Name = _names[pod.Variant] = $"{_names.Count}" });
        foreach (var selector in compiler.PendingSelectors)
        {
            var selected = nodes.Objects.Values.Where(node => selector.NodeLabels?.Matches(nodes.LabelsOf(node.Metadata.Name)) == true);
            var addresses = selector.IsApiServer ? objects.ApiServers : selected.SelectMany(node => node.IpAddresses());
            compiler.SetMembers(selector, [.. addresses.Select(address => StatePolicies.PeerAt(address))]);
        }
        PodSelectors = compiler.FollowedSelectors.Where(selector => selector.Scope is not null).ToDictionary(selector => $"{selector}");
        HostSets = [.. compiler.FollowedSelectors.Where(selector => selector.SelectsHosts).Select(selector => $"{selector}")];
        State = PolicyState.Empty.Apply(1, compiler.ChangeFrom(PolicyState.Empty, "predicted"));
    }

    public PolicyState State { get; }

    /// <summary>By the names of their sets.</summary>
    public Dictionary<string, PeerSelector> PodSelectors { get; }

    /// <summary>The names of the sets of nodes and of the API server.</summary>
    public HashSet<string> HostSets { get; }

    /// <returns>Null if no policy selects the pod.</returns>
    public PodPolicies? Of(Pod? pod, NetworkName? network) => pod is not null && _names.TryGetValue(pod.Variant, out var name)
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
