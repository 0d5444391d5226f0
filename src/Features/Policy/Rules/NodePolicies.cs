using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>The cluster's policies as one node applies them to its pods. Not thread-safe. It reads no clock and does no I/O.</summary>
/// <remarks>
/// Set all policies, all namespaces and the node's pods before the first <see cref="ChangeFrom"/>, which would remove the policies of unknown pods. The
/// members of the <see cref="FollowedSelectors"/> sets may arrive later. Until then, the members in the journal stay in effect. A change only
/// marks the pods that it affects. Their rules are computed when a result is read, so a thousand changes cost little more than one.
/// </remarks>
public sealed class NodePolicies
{
    /// <inheritdoc cref="NamespaceBudgets.MaxSelectorEntries"/>
    public const int MaxChargedMembers = NamespaceBudgets.MaxSelectorEntries;

    private readonly Dictionary<PolicyRef, NodePolicy> _policies = [];
    private readonly ScopeIndex<NodePolicy> _bySubject = new();
    private readonly PriorityAllocator _priorities = new();
    private readonly Dictionary<string, ImmutableSortedDictionary<string, string>> _namespaces = new(StringComparer.Ordinal);
    private readonly HashSet<string> _loggedNamespaces = new(StringComparer.Ordinal);
    private readonly HashSet<string> _auditedNamespaces = new(StringComparer.Ordinal);
    private readonly Dictionary<string, NetworkName> _attachments = new(StringComparer.Ordinal);
    private readonly PolicyPods _pods = new();
    private readonly UsedRules _rules = new();
    private readonly HashSet<PolicyPods.Entry> _outdatedPods = [];
    private readonly List<PolicyPods.Entry> _removedPods = [];
    private readonly Dictionary<(string Namespace, string Name), ImmutableArray<NetworkName?>> _heldPods = [];
    private readonly NamespaceBudgets _budgets;

    /// <param name="namespaceBudget">The entries that each namespace's policies may take; null: unlimited. See <see cref="NamespaceBudgets"/>.</param>
    public NodePolicies(int? namespaceBudget = null) => _budgets = new NamespaceBudgets(_rules.Sets, _pods) { Limit = namespaceBudget };

    /// <summary>The secret that makes new <see cref="PolicyRule.DomainLabel"/>s unpredictable. Set it if the rules become flows.</summary>
    public ImmutableArray<byte> DomainLabelKey { get; init; } = [];

    /// <summary>The peer address sets that the rules of this node's pods name, except IP blocks, which need no lookup.</summary>
    public ImmutableSortedSet<PeerSelector> FollowedSelectors => UpToDateRules().Sets.FollowedSelectors;

    /// <summary>The followed sets whose members have not arrived yet. They match no peer, unless the journal has members for them.</summary>
    public ImmutableArray<PeerSelector> PendingSelectors => [.. UpToDateRules().Sets.PendingSelectors];

    /// <summary>For a prediction, whose pods are those of several nodes: whether a policy is over budget on a pod's node.</summary>
    public Func<PodInfo, PolicyRef, bool>? IsOverBudgetFor { get; init; }

    /// <summary>Whether a policy exceeds its namespace's budget with the pods that are set.</summary>
    public bool IsOverBudget(PolicyRef policy)
    {
        UpToDateRules();
        return _budgets.IsOverBudget(policy);
    }

    /// <summary>Adds or replaces a policy.</summary>
    public void Set(PolicyDefinition policy)
    {
        if (!ReferenceEquals(_policies.GetValueOrDefault(policy.Ref)?.Definition, policy))
            Replace(policy);
    }

    public void Remove(PolicyRef policy)
    {
        if (!_policies.Remove(policy, out var old))
            return;
        Replace(old, null);
    }

    /// <summary>Sets a namespace's labels. Until they are known, its only label is its name.</summary>
    /// <param name="logsDrops">Whether to log the dropped packets of its isolated pods.</param>
    /// <param name="isAudited">Whether its own policies are in audit mode. That never extends to cluster-wide policies.</param>
    public void SetNamespace(string name, ImmutableSortedDictionary<string, string> labels, bool logsDrops = false, bool isAudited = false)
    {
        var (old, @new) = (LabelsOf(name), NamespaceLabels.Of(name, labels));
        _namespaces[name] = @new;
        var isSame = logsDrops ? !_loggedNamespaces.Add(name) : !_loggedNamespaces.Remove(name);
        isSame &= isAudited ? !_auditedNamespaces.Add(name) : !_auditedNamespaces.Remove(name);
        if (isSame && old.SequenceEqual(@new))
            return;
        foreach (var pod in _pods.InScope(name))
            _outdatedPods.Add(pod);
    }

    public void RemoveNamespace(string name)
    {
        _loggedNamespaces.Remove(name);
        _auditedNamespaces.Remove(name);
        if (!_namespaces.Remove(name))
            return;
        foreach (var pod in _pods.InScope(name))
            _outdatedPods.Add(pod);
    }

    /// <summary>Sets a pod of this node, which need not have an address yet.</summary>
    public void SetPod(PodInfo pod)
    {
        var entry = _pods.GetOrAdd(pod.Namespace, pod.Name);
        if (pod.Equals(entry.Pod))
            return;
        entry.Pod = pod;
        _outdatedPods.Add(entry);
    }

    public void RemovePod(string ns, string name)
    {
        if (_pods.Remove(ns, name) is not { } pod)
            return;
        _outdatedPods.Remove(pod);
        _removedPods.Add(pod);
    }

    /// <summary>Blocks the ingress and egress traffic of a pod whose labels are not known, until <see cref="SetPod"/>.</summary>
    public void ClosePod(string ns, string name)
    {
        var entry = _pods.GetOrAdd(ns, name);
        entry.Pod = null;
        _outdatedPods.Add(entry);
    }

    /// <summary>Blocks a pod's traffic on some networks whatever its labels, because some policies can't be read. An empty list ends the hold.</summary>
    public void HoldPod(string ns, string name, ImmutableArray<NetworkName?> networks)
    {
        if (networks.IsEmpty)
            _heldPods.Remove((ns, name));
        else
            _heldPods[(ns, name)] = networks;
        _outdatedPods.UnionWith(_pods.InScope(ns).Where(pod => pod.Name == name));
    }

    /// <summary>Sets the members of a <see cref="FollowedSelectors"/> set. Members of other sets are ignored.</summary>
    public void SetMembers(PeerSelector selector, ImmutableSortedSet<PolicyPeer> members)
    {
        var countBefore = _rules.Sets.CountOf(selector);
        _rules.Sets.SetMembers(selector, members);
        _budgets.OnMembersChanged(selector, countBefore);
    }

    /// <inheritdoc cref="RuleSets.ListsExceptions"/>
    public void SetListsExceptions(bool listsExceptions)
    {
        _rules.Sets.ListsExceptions = listsExceptions;
        _budgets.MarkAllDirty();
    }

    /// <summary>The cluster's nodes, which rules name by their own addresses.</summary>
    /// <param name="podNetwork">All addresses that pods may have. Without it, the peer <c>outside</c> matches nothing.</param>
    public void SetNodes(ImmutableArray<PeerNode> nodes, params ImmutableArray<Cidr> podNetwork) => _rules.Sets.SetNodes(nodes, podNetwork);

    /// <summary>Whether any policy can select pods, here or elsewhere.</summary>
    public bool HasPolicies => _policies.Values.Any(p => p.Definition.Subject is not null);

    /// <summary>Sets the virtual network of a network attachment. MultiNetworkPolicies for the attachment apply on that network.</summary>
    /// <param name="attachment"><c>namespace/name</c> of the NetworkAttachmentDefinition.</param>
    /// <param name="network">Null if it is not a Fabric network.</param>
    public void SetAttachmentNetwork(string attachment, NetworkName? network)
    {
        if (network is { } newNetwork ? _attachments.TryGetValue(attachment, out var old) && old == newNetwork : !_attachments.ContainsKey(attachment))
            return;
        if (network is { } other)
            _attachments[attachment] = other;
        else
            _attachments.Remove(attachment);
        foreach (var policy in _policies.Values.Where(p => p.Definition.Attachments is not null).ToList())
            Replace(policy.Definition);
        // A pod with this attachment is affected even by policies for other attachments, because IsAttachedTo compares their networks.
        foreach (var pod in _pods.InScope(PodScope.All).Where(pod => pod.Pod?.Networks.ContainsKey(attachment) == true))
            _outdatedPods.Add(pod);
    }

    /// <summary>The change to journal in order to bring the node state up to date; empty if it already is.</summary>
    /// <param name="reason">The object change that caused it, as a sentence.</param>
    public PoliciesChanged ChangeFrom(PolicyState state, string reason)
    {
        if (_rules.Sets.RestoredCounts is null)
        {
            _rules.Sets.RestoredCounts = state.Sets.ToDictionary(set => set.Key, set => set.Value.Count);
            _budgets.MarkAllDirty();
        }
        var (rules, removedRules) = UpToDateRules().ChangeFrom(state.Rules, DomainLabelKey, out var haveIdsChanged);
        var (sets, removedSets) = _rules.Sets.ChangeFrom(state.Sets);
        var (pods, removedPods) = _pods.ChangeFrom(state.Pods, haveIdsChanged);
        return new PoliciesChanged(reason, rules, removedRules, sets, removedSets, pods, removedPods);
    }

    /// <summary>The policies in audit mode and their pods, with the rule ids of the last <see cref="ChangeFrom"/>.</summary>
    public AuditedPolicies GetAuditedPolicies()
    {
        var pods = _pods.InScope(PodScope.All).SelectMany(pod => pod.Networks).Where(rules => rules.Audited.Any()).ToArray();
        return pods.Length == 0 ? AuditedPolicies.None
            : new AuditedPolicies([.. pods.SelectMany(p => p.Audited).Distinct().Order()], pods.ToImmutableDictionary(p => p.Key, p => p.BuildAudited()));
    }

    private void Replace(PolicyDefinition policy)
    {
        var old = _policies.GetValueOrDefault(policy.Ref);
        Replace(old, _policies[policy.Ref] = new NodePolicy(policy, _attachments));
    }

    /// <summary>Marks the pods that either version selects.</summary>
    private void Replace(NodePolicy? old, NodePolicy? @new)
    {
        if ((old ?? @new)!.Definition.Tier != PolicyTier.NetworkPolicy && _priorities.Replace(old, @new))
            _rules.MarkDirty();
        if (old?.Definition.Subject is { } before)
            _bySubject.Remove(before, old);
        if (@new?.Definition.Subject is { } after)
            _bySubject.Add(after, @new);
        foreach (var pod in _pods.InScope(old?.Definition.Subject).Union(_pods.InScope(@new?.Definition.Subject)))
        {
            if (!_outdatedPods.Contains(pod) && (IsSubject(old, pod) || IsSubject(@new, pod)))
                _outdatedPods.Add(pod);
        }
    }

    private bool IsSubject(NodePolicy? policy, PolicyPods.Entry pod) => policy?.Definition.Subject is { } subject
        && (pod.Pod is { } info ? subject.Matches(pod.Namespace, LabelsOf(pod.Namespace), info.Labels) : policy.Definition.Attachments is not null);

    private ImmutableSortedDictionary<string, string> LabelsOf(string ns) => _namespaces.GetValueOrDefault(ns) ?? NamespaceLabels.Of(ns);

    private UsedRules UpToDateRules()
    {
        foreach (var pod in _outdatedPods)
            pod.Policies = pod.Pod is { IsHostNetwork: false } info ? [.. SelectingPolicies(info)] : [];
        foreach (var pod in _outdatedPods.Concat(_removedPods))
            _budgets.MarkDirty(pod.Namespace);
        _outdatedPods.UnionWith(_budgets.Update().SelectMany(_pods.InScope));
        foreach (var pod in _outdatedPods)
            Replace(pod, RulesOf(pod));
        _removedPods.ForEach(pod => Replace(pod, []));
        _outdatedPods.Clear();
        _removedPods.Clear();
        return _rules;
    }

    private IEnumerable<PodRules> RulesOf(PolicyPods.Entry entry)
    {
        if (entry.Pod is not { } pod || _heldPods.ContainsKey((entry.Namespace, entry.Name)))
            return ClosedRules(entry);
        return pod.IsHostNetwork ? [] : MatchingRules(entry, pod);
    }

    /// <summary>A pod with unknown labels is also blocked on each virtual network for which its namespace has policies.</summary>
    private IEnumerable<PodRules> ClosedRules(PolicyPods.Entry pod) =>
        _bySubject.InNamespace(pod.Namespace).Where(p => p.Definition.Attachments is not null).SelectMany(p => p.Networks).Select(n => n.Network)
            .Concat(_heldPods.GetValueOrDefault((pod.Namespace, pod.Name), [])).Append(null).Distinct()
            .Select(network => PodRules.Closed(pod.Namespace, pod.Name, network, _loggedNamespaces.Contains(pod.Namespace)));

    private IEnumerable<SelectingPolicy> SelectingPolicies(PodInfo pod) =>
        from policy in _bySubject.Matching(pod.Namespace, LabelsOf(pod.Namespace), pod.Labels)
        let isAudited = policy.Definition.IsAudited || policy.Definition.Ref.Namespace is { } ns && _auditedNamespaces.Contains(ns)
        from policyNetwork in policy.Networks
        where IsAttachedTo(pod, policyNetwork)
        select new SelectingPolicy(policy, policyNetwork, isAudited);

    private IEnumerable<PodRules> MatchingRules(PolicyPods.Entry entry, PodInfo pod)
    {
        var networks = new List<PodRules>();
        foreach (var policy in entry.Policies)
        {
            var network = policy.Network.Network;
            var rules = networks.Find(n => n.Network == network);
            if (rules is null)
                networks.Add(rules = new PodRules(entry.Namespace, entry.Name, network) { LogsDrops = _loggedNamespaces.Contains(entry.Namespace) });
            rules.Add(policy, pod, IsOverBudgetFor?.Invoke(pod, policy.Definition.Ref) ?? _budgets.IsOverBudget(policy.Definition.Ref));
        }
        return networks.Where(n => !n.IsEmpty);
    }

    /// <summary>
    /// Whether the pod's interface on the network was created through one of the policy's attachments. The API reports this only after the interface
    /// exists, so the policy applies until then.
    /// </summary>
    private bool IsAttachedTo(PodInfo pod, PolicyNetwork policyNetwork) => policyNetwork.Network is not { } network
        || policyNetwork.Attachments.Any(pod.Networks.ContainsKey)
        || !pod.Networks.Keys.Any(attachment => _attachments.TryGetValue(attachment, out var other) && other == network);

    private void Replace(PolicyPods.Entry pod, IEnumerable<PodRules> networks)
    {
        var old = pod.Networks;
        pod.Networks = [.. networks];
        // Add before removing, so that a rule that is still used keeps its id.
        foreach (var rule in pod.Networks.SelectMany(n => n.Rules))
            _rules.Acquire(rule);
        foreach (var rule in old.SelectMany(n => n.Rules))
            _rules.Release(rule);
        _pods.MarkDirty();
    }
}
