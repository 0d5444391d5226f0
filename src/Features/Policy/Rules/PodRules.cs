using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>The policies that apply to a pod on one network.</summary>
/// <param name="network">Null: the default network.</param>
internal sealed class PodRules(string ns, string name, NetworkName? network)
{
    private readonly List<(NodeRule Rule, PortRange? Port)> _rules = [];
    private readonly SortedSet<PolicyRef> _ingress = [];
    private readonly SortedSet<PolicyRef> _egress = [];
    private readonly HashSet<PolicyRef> _audited = [];
    private readonly SortedSet<PolicyRef> _overBudget = [];

    public string Key { get; } = PodPolicies.KeyOf(ns, name, network);

    public NetworkName? Network => network;

    /// <summary>Whether the pod's policies are not known yet, so that only its own node can reach it.</summary>
    public bool AwaitsPolicies { get; private set; }

    public bool LogsDrops { get; init; }

    public IEnumerable<PolicyRef> Audited => _audited;

    public IEnumerable<NodeRule> Rules => _rules.Select(r => r.Rule);

    /// <summary>The cached result with the rules' ids; null if it must be rebuilt.</summary>
    public PodPolicies? Cached { get; set; }

    /// <summary>Whether the pod is neither awaiting its policies nor isolated, and has no rules.</summary>
    public bool IsEmpty => !AwaitsPolicies && _ingress.Count == 0 && _egress.Count == 0 && _rules.Count == 0 && _overBudget.Count == 0;

    /// <summary>Isolates a pod in both directions until its policies are known.</summary>
    public static PodRules Closed(string ns, string name, NetworkName? network, bool logsDrops) =>
        new(ns, name, network) { AwaitsPolicies = true, LogsDrops = logsDrops };

    public void Add(SelectingPolicy selecting, PodInfo pod, bool isOverBudget)
    {
        var policy = selecting.Definition;
        if (isOverBudget)
            _overBudget.Add(policy.Ref);
        if (selecting.IsAudited)
            _audited.Add(policy.Ref);
        if (policy.IsolatesIngress)
            _ingress.Add(policy.Ref);
        if (policy.IsolatesEgress)
            _egress.Add(policy.Ref);
        foreach (var rule in isOverBudget ? selecting.Network.OverBudgetRules : selecting.Network.Rules)
            _rules.AddRange(rule.PortsOf(pod).Select(port => (rule, port)));
    }

    /// <summary>The policies that the flows enforce.</summary>
    public PodPolicies Build() => Cached ??= Build(_audited);

    /// <summary>The policies that the flows would enforce without audit mode.</summary>
    public PodPolicies BuildAudited() => Build([]);

    private PodPolicies Build(HashSet<PolicyRef> audited)
    {
        ImmutableArray<PolicyRef> ingress = [.. _ingress.Except(audited)], egress = [.. _egress.Except(audited)];
        var (isIngressIsolated, isEgressIsolated) = (AwaitsPolicies || !ingress.IsEmpty, AwaitsPolicies || !egress.IsEmpty);
        return new PodPolicies(ns, name, network, AwaitsPolicies, isIngressIsolated, isEgressIsolated,
            [.. _rules.Where(r => IsEnforced(r.Rule.Content)).Select(r => new AppliedRule(r.Rule.Id, r.Port)).OrderBy(r => r.Rule).ThenBy(r => r.Port)])
        {
            IngressPolicies = ingress.IsEmpty ? null : ingress,
            EgressPolicies = egress.IsEmpty ? null : egress,
            OverBudgetPolicies = _overBudget.Count == 0 ? null : [.. _overBudget],
            // Only an isolated pod has packets dropped because no rule matches.
            LogsDrops = LogsDrops && (isIngressIsolated || isEgressIsolated),
            HasAuditedDomains = Rules.Any(rule => rule.Content.Domain is not null && !IsEnforced(rule.Content)),
        };

        bool IsEnforced(PolicyRule rule) => !audited.Contains(rule.Policy);
    }
}
