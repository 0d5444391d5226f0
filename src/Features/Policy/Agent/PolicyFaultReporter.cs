using System.Collections.Immutable;
using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Policy.Agent;

/// <summary>Reports errors in a policy as an Event, and for a ClusterNetworkPolicy also as a condition.</summary>
/// <remarks>All agents find the same errors, so only the leader reports them. Lives on the event loop.</remarks>
/// <param name="isLeader">Whether this agent reports the errors.</param>
internal sealed class PolicyFaultReporter(IKubernetesApi api, NodeName node, Func<bool> isLeader, TimeProvider time, ILogger<PolicyFaultReporter> log)
{
    public const string Reason = "FabricPolicyFault";

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    private readonly SortedDictionary<PolicyRef, PolicySummary> _policies = [];
    private readonly Dictionary<PolicyRef, PolicySummary> _reported = [];
    private readonly ApiWriteLoop _writes = new(PollInterval, time, log);

    /// <summary>The current errors, sorted by policy.</summary>
    public ImmutableArray<PolicyFaultEntry> All { get; private set; } = [];

    /// <param name="summary">Null if the policy was deleted.</param>
    public void OnPolicyChanged(PolicyRef policy, PolicySummary? summary)
    {
        var hadProblems = _policies.GetValueOrDefault(policy)?.Definition.Problems.Length > 0;
        _policies.Remove(policy);
        if (summary is null)
            _reported.Remove(policy);
        // A ClusterNetworkPolicy also gets a condition when it has no errors.
        else if (summary.Definition.Problems.Length > 0 || policy.Kind == ClusterNetworkPolicyObject.Resource.Kind)
            _policies[policy] = summary;
        else
            _reported.Remove(policy);
        if (hadProblems || summary?.Definition.Problems.Length > 0)
            All = [.. _policies.SelectMany(p => p.Value.Definition.Problems.Select(f => new PolicyFaultEntry(p.Key, f.Field, f.Value, f.Message)))];
    }

    /// <summary>Reports errors until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) =>
        _writes.RunAsync(async () => !isLeader() || await TryReportAsync(cancellationToken), cancellationToken);

    private async Task<bool> TryReportAsync(CancellationToken cancellationToken)
    {
        foreach (var (policy, summary) in _policies.Where(p => !IsReported(p.Key, p.Value)).ToList())
        {
            try
            {
                if (summary.Definition.Problems.Length > 0)
                    await WriteEventAsync(policy, summary, cancellationToken);
                if (policy.Kind == ClusterNetworkPolicyObject.Resource.Kind)
                    await WriteConditionAsync(policy, summary, cancellationToken);
                _reported[policy] = summary;
                _writes.Succeeded();
            }
            catch (KubernetesException e) when (e.Fault is ApiFault.NotFound or ApiFault.Invalid)
            {
                // The policy was deleted, or its CRD has no such status. The watch reports any further change.
                _reported[policy] = summary;
            }
            catch (KubernetesException e)
            {
                _writes.Failed($"the errors of {policy} could not be reported to the Kubernetes API; retrying", e);
                return false;
            }
        }
        return true;
    }

    /// <summary>Whether this version was reported. The errors are compared too, because a changed annotation does not increment the generation.</summary>
    private bool IsReported(PolicyRef policy, PolicySummary current) => _reported.GetValueOrDefault(policy) is { } last
        && (last.Uid, last.Generation) == (current.Uid, current.Generation) && last.Definition.Problems.SequenceEqual(current.Definition.Problems);

    private Task WriteEventAsync(PolicyRef policy, PolicySummary summary, CancellationToken cancellationToken) => WarningEvents.WriteAsync(
        api, node, new InvolvedObject(ApiVersionOf(policy.Kind), policy.Kind, policy.Name, policy.Namespace, summary.Uid),
        Reason, FormatProblems(summary.Definition), time.GetUtcNow(), cancellationToken);

    private async Task WriteConditionAsync(PolicyRef policy, PolicySummary summary, CancellationToken cancellationToken)
    {
        var stored = await api.GetAsync(PolicyStatusObject.Resource, null, policy.Name, cancellationToken);
        var condition = PolicyStatusObject.Condition(summary.Definition, time.GetUtcNow());
        if (stored.Status?.Conditions?.FirstOrDefault(c => c.Type == condition.Type) is { } existing && existing.Status == condition.Status)
        {
            if (existing.Message == condition.Message)
                return;
            condition = condition with { LastTransitionTime = existing.LastTransitionTime };
        }
        await api.PatchAsync(PolicyStatusObject.Resource, null, policy.Name, PolicyStatusObject.Patch(policy.Name, condition), "status", cancellationToken);
    }

    /// <summary>All errors of a policy.</summary>
    public static string FormatProblems(PolicyDefinition policy) => string.Join("; ", policy.Problems.Select(p => $"{p}"));

    private static string ApiVersionOf(string kind) => kind == NetworkPolicyObject.Resource.Kind ? NetworkPolicyObject.Resource.ApiVersion
        : kind == ClusterNetworkPolicyObject.Resource.Kind ? ClusterNetworkPolicyObject.Resource.ApiVersion
        : MultiNetworkPolicyObject.Resource.ApiVersion;
}
