using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Policy.Agent;

/// <summary>Reports errors in a policy as an Event, and for a kind with a status also as a condition.</summary>
/// <remarks>All agents find the same errors, so only the leader reports them. Lives on the event loop.</remarks>
internal sealed class PolicyFaultReporter
{
    public const string Reason = "FabricPolicyFault";

    private readonly SortedDictionary<PolicyRef, PolicySummary> _policies = [];
    private readonly NodeName _node;
    private readonly TimeProvider _time;
    private readonly LeaderReports _reports;

    /// <param name="isLeader">Whether this agent reports the errors.</param>
    public PolicyFaultReporter(IKubernetesApi api, NodeName node, Func<bool> isLeader, WorkQueues queues, ILogger<PolicyFaultReporter> log)
    {
        (_node, _time) = (node, queues.Time);
        _reports = new(api, isLeader, Plan, queues, "the errors of a policy could not be reported to the Kubernetes API; retrying", log);
    }

    /// <summary>The current errors, sorted by policy.</summary>
    public ImmutableArray<PolicyFaultEntry> All { get; private set; } = [];

    /// <param name="summary">Null if the policy was deleted.</param>
    public void OnPolicyChanged(PolicyRef policy, PolicySummary? summary)
    {
        var hadProblems = _policies.GetValueOrDefault(policy)?.Definition.Problems.Length > 0;
        _policies.Remove(policy);
        // A policy with a status also gets a condition when it has no errors.
        if (summary is not null && (summary.Definition.Problems.Length > 0 || PolicyStatusObject.ResourceOf(policy) is not null))
        {
            _policies[policy] = summary;
            _reports.Wake();
        }
        if (hadProblems || summary?.Definition.Problems.Length > 0)
            All = [.. _policies.SelectMany(p => p.Value.Definition.Problems,
                (p, f) => new PolicyFaultEntry(p.Key, f.Field, f.Value, f.Message, p.Value.Created))];
    }

    /// <summary>Reports errors until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => _reports.RunAsync(cancellationToken);

    // The errors are compared too, because a changed annotation does not increment the generation.
    private IEnumerable<ObjectWrite> Plan() => _policies.Select(p => new ObjectWrite(p.Key.Kind, new ObjectKey(p.Key.Namespace, p.Key.Name), p.Value.Uid,
        (p.Value.Generation, FormatProblems(p.Value.Definition)), (api, token) => ReportAsync(api, p.Key, p.Value, token)));

    private async Task ReportAsync(IKubernetesApi api, PolicyRef policy, PolicySummary summary, CancellationToken cancellationToken)
    {
        try
        {
            var involved = new InvolvedObject(PolicyKinds.Named(policy.Kind)!.ApiVersion, policy.Kind, policy.Name, policy.Namespace, summary.Uid);
            if (summary.Definition.Problems.Length > 0)
                await WarningEvents.WriteAsync(api, _node, involved, Reason, FormatProblems(summary.Definition), _time.GetUtcNow(), cancellationToken);
            if (PolicyStatusObject.ResourceOf(policy) is { } resource)
                await resource.InServedVersionAsync(served => WriteConditionAsync(api, served, policy, summary, cancellationToken));
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.NotFound or ApiFault.Invalid)
        {
            // The policy was deleted, or its CRD has no such status. The watch reports any further change.
        }
    }

    private async Task WriteConditionAsync(
        IKubernetesApi api, ResourceKind<PolicyStatusObject> resource, PolicyRef policy, PolicySummary summary, CancellationToken cancellationToken)
    {
        var stored = await api.GetAsync(resource, policy.Namespace, policy.Name, cancellationToken);
        var condition = PolicyStatusObject.Condition(summary.Definition, _time.GetUtcNow());
        if (stored.Status?.Conditions?.FirstOrDefault(c => c.Type == condition.Type) is { } existing && existing.Status == condition.Status)
        {
            if (existing.Message == condition.Message)
                return;
            condition = condition with { LastTransitionTime = existing.LastTransitionTime };
        }
        await api.PatchAsync(resource, policy.Namespace, policy.Name, PolicyStatusObject.Patch(resource, policy.Name, condition), "status", cancellationToken);
    }

    /// <summary>All errors of a policy.</summary>
    public static string FormatProblems(PolicyDefinition policy) => string.Join("; ", policy.Problems.Select(p => $"{p}"));
}
