using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Policy.Agent;

/// <summary>Reports the policies that exceed their namespace's budget on this node, with an Event on each. Lives on the event loop.</summary>
internal sealed class PolicyBudgetReporter
{
    public const string Reason = "FabricPolicyOverBudget";

    private readonly Dictionary<PolicyRef, PolicySummary> _policies = [];
    private readonly NodeName _node;
    private readonly int _budget;
    private readonly TimeProvider _time;
    private readonly LeaderReports _reports;
    private ImmutableSortedDictionary<string, PodPolicies>? _pods;
    private ImmutableSortedSet<PolicyRef> _overBudget = [];

    public PolicyBudgetReporter(IKubernetesApi api, NodeName node, int budget, WorkQueues queues, ILogger log)
    {
        (_node, _budget, _time) = (node, budget, queues.Time);
        // A budget depends on the node's pods, so each agent reports its own.
        _reports = new(api, () => true, Plan, queues, "a policy over its budget could not be reported to the Kubernetes API; retrying", log);
    }

    public IEnumerable<PolicyFaultEntry> All => _overBudget.Select(policy => new PolicyFaultEntry(policy, "spec", "too large", Message));

    private string Message => $"with this policy, its namespace exceeds the budget of {_budget} entries on node {_node}. There it allows nothing, and its "
        + $"Deny rules deny everything: {PolicyRemedy.OverBudget}";

    /// <param name="summary">Null if the policy was deleted.</param>
    public void OnPolicyChanged(PolicyRef policy, PolicySummary? summary)
    {
        if (summary is null)
            _policies.Remove(policy);
        else
            _policies[policy] = summary;
    }

    public void Update(PolicyState state)
    {
        if (ReferenceEquals(_pods, state.Pods))
            return;
        (_pods, _overBudget) = (state.Pods, [.. state.Pods.Values.SelectMany(pod => pod.OverBudgetPolicies ?? [])]);
        if (!_overBudget.IsEmpty)
            _reports.Wake();
    }

    /// <summary>Reports until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => _reports.RunAsync(cancellationToken);

    private IEnumerable<ObjectWrite> Plan() =>
        from policy in _overBudget
        let summary = _policies.GetValueOrDefault(policy)
        where summary is not null
        let involved = new InvolvedObject(PolicyKinds.Named(policy.Kind)!.ApiVersion, policy.Kind, policy.Name, policy.Namespace, summary.Uid)
        select new ObjectWrite(policy.Kind, new ObjectKey(policy.Namespace, policy.Name), summary.Uid, (summary.Generation, Reason),
            (api, token) => WarningEvents.WriteAsync(api, _node, involved, Reason, Message, _time.GetUtcNow(), token));
}
