using System.Collections.Immutable;
using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Policy.Agent;

/// <summary>Reports errors in a policy as an Event, and for a ClusterNetworkPolicy also as a condition.</summary>
/// <remarks>All agents find the same errors, so only the leader reports them. Lives on the event loop.</remarks>
/// <param name="isLeader">Whether this agent reports the errors.</param>
internal sealed class PolicyFaults(IKubernetesApi api, NodeName node, Func<bool> isLeader, TimeProvider time, ILogger<PolicyFaults> log)
{
    public const string Reason = "FabricPolicyFault";

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    private readonly SortedDictionary<PolicyRef, PolicySummary> _policies = [];
    private readonly Dictionary<PolicyRef, PolicySummary> _reported = [];
    private readonly ApiWriteLoop _writes = new(PollInterval, time, log);

    /// <summary>The current errors, sorted by policy.</summary>
    public ImmutableArray<PolicyFaultEntry> All { get; private set; } = [];

    /// <param name="note">Null if the policy was deleted.</param>
    public void Heard(PolicyRef policy, PolicySummary? note)
    {
        var had = _policies.GetValueOrDefault(policy)?.Definition.Problems.Length > 0;
        _policies.Remove(policy);
        if (note is null)
            _reported.Remove(policy);
        // A ClusterNetworkPolicy also gets a condition when it has no errors.
        else if (note.Definition.Problems.Length > 0 || policy.Kind == ClusterNetworkPolicyObject.Resource.Kind)
            _policies[policy] = note;
        else
            _reported.Remove(policy);
        if (had || note?.Definition.Problems.Length > 0)
            All = [.. _policies.SelectMany(p => p.Value.Definition.Problems.Select(f => new PolicyFaultEntry(p.Key, f.Field, f.Value, f.Message)))];
    }

    /// <summary>Reports errors until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) =>
        _writes.RunAsync(async () => !isLeader() || await TryReportAsync(cancellationToken), cancellationToken);

    private async Task<bool> TryReportAsync(CancellationToken cancellationToken)
    {
        foreach (var (policy, note) in _policies.Where(p => !IsReported(p.Key, p.Value)).ToList())
        {
            try
            {
                if (note.Definition.Problems.Length > 0)
                    await WriteEventAsync(policy, note, cancellationToken);
                if (policy.Kind == ClusterNetworkPolicyObject.Resource.Kind)
                    await WriteConditionAsync(policy, note, cancellationToken);
                _reported[policy] = note;
                _writes.Succeeded();
            }
            catch (KubernetesException e) when (e.Fault is ApiFault.NotFound or ApiFault.Invalid)
            {
                // The policy was deleted, or its CRD has no such status. The watch reports any further change.
                _reported[policy] = note;
            }
            catch (KubernetesException e)
            {
                _writes.Failed($"the errors of {policy} could not be reported to the Kubernetes API; retrying", e);
                return false;
            }
        }
        return true;
    }

    /// <summary>Also compares the errors, because a changed annotation does not increment the generation.</summary>
    private bool IsReported(PolicyRef policy, PolicySummary current) => _reported.GetValueOrDefault(policy) is { } last
        && (last.Uid, last.Generation) == (current.Uid, current.Generation) && last.Definition.Problems.SequenceEqual(current.Definition.Problems);

    private Task WriteEventAsync(PolicyRef policy, PolicySummary note, CancellationToken cancellationToken) => FaultEvent.WriteAsync(
        api, node, new InvolvedObject(ApiVersionOf(policy.Kind), policy.Kind, policy.Name, policy.Namespace, note.Uid), Reason, Sentence(note.Definition),
        time.GetUtcNow(), cancellationToken);

    private async Task WriteConditionAsync(PolicyRef policy, PolicySummary note, CancellationToken cancellationToken)
    {
        var stored = await api.GetAsync(PolicyStatusObject.Resource, null, policy.Name, cancellationToken);
        var condition = PolicyStatusObject.Condition(note.Definition, time.GetUtcNow());
        if (stored.Status?.Conditions?.FirstOrDefault(c => c.Type == condition.Type) is { } there && there.Status == condition.Status)
        {
            if (there.Message == condition.Message)
                return;
            condition = condition with { LastTransitionTime = there.LastTransitionTime };
        }
        await api.PatchAsync(PolicyStatusObject.Resource, null, policy.Name, PolicyStatusObject.Patch(policy.Name, condition), "status", cancellationToken);
    }

    /// <summary>All errors of a policy.</summary>
    public static string Sentence(PolicyDefinition policy) => string.Join("; ", policy.Problems.Select(p => $"{p}"));

    private static string ApiVersionOf(string kind) => kind == NetworkPolicyObject.Resource.Kind ? NetworkPolicyObject.Resource.ApiVersion
        : kind == ClusterNetworkPolicyObject.Resource.Kind ? ClusterNetworkPolicyObject.Resource.ApiVersion
        : MultiNetworkPolicyObject.Resource.ApiVersion;
}
