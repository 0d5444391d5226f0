using System.Collections.Immutable;
using Fabric.Agent.Kubernetes;
using Fabric.Datapath;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Says on policies what is wrong with them: by an Event, and on a ClusterNetworkPolicy by a condition too.</summary>
/// <remarks>
/// All agents find the same, so only the one with the singletons says it. Lives on the event loop.
/// </remarks>
/// <param name="isSpeaker">Whether this agent is the one to say it.</param>
internal sealed class PolicyFaults(IKubernetesApi api, NodeName node, Func<bool> isSpeaker, TimeProvider time, AgentLog log)
{
    public const string Reason = "FabricPolicyFault";

    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(2);

    private readonly SortedDictionary<PolicyRef, PolicySummary> _policies = [];
    private readonly Dictionary<PolicyRef, (string Uid, long Generation)> _said = [];
    private readonly ApiWriteLoop _writes = new(LookEvery, time, log);

    /// <summary>What is wrong now, in the policies' order.</summary>
    public ImmutableArray<PolicyFaultEntry> All { get; private set; } = [];

    /// <param name="note">Null: the policy is gone.</param>
    public void Heard(PolicyRef policy, PolicySummary? note)
    {
        var had = _policies.GetValueOrDefault(policy)?.Definition.Problems.Length > 0;
        _policies.Remove(policy);
        if (note is null)
            _said.Remove(policy);
        // A ClusterNetworkPolicy's condition also says that nothing is wrong.
        else if (note.Definition.Problems.Length > 0 || policy.Kind == ClusterNetworkPolicyObject.Resource.Kind)
            _policies[policy] = note;
        if (had || note?.Definition.Problems.Length > 0)
            All = [.. _policies.SelectMany(p => p.Value.Definition.Problems.Select(f => new PolicyFaultEntry(p.Key, f.Field, f.Value, f.Message)))];
    }

    /// <summary>Says what is wrong until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) =>
        _writes.RunAsync(async () => !isSpeaker() || await TrySayAsync(cancellationToken), cancellationToken);

    private async Task<bool> TrySayAsync(CancellationToken cancellationToken)
    {
        foreach (var (policy, note) in _policies.Where(p => _said.GetValueOrDefault(p.Key) != (p.Value.Uid, p.Value.Generation)).ToList())
        {
            try
            {
                if (note.Definition.Problems.Length > 0)
                    await WriteEventAsync(policy, note, cancellationToken);
                if (policy.Kind == ClusterNetworkPolicyObject.Resource.Kind)
                    await WriteConditionAsync(policy, note, cancellationToken);
                _said[policy] = (note.Uid, note.Generation);
                _writes.Succeeded();
            }
            catch (KubernetesException e) when (e.Fault is ApiFault.NotFound or ApiFault.Invalid)
            {
                // The policy is gone, or its definition has no such status: the watch tells of any change.
                _said[policy] = (note.Uid, note.Generation);
            }
            catch (KubernetesException e)
            {
                _writes.Failed($"the errors of {policy} could not be written to it, and are tried again", e);
                return false;
            }
        }
        return true;
    }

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

    /// <summary>All that is wrong with a policy.</summary>
    public static string Sentence(PolicyDefinition policy) => string.Join("; ", policy.Problems.Select(p => $"{p}"));

    private static string ApiVersionOf(string kind) => kind == NetworkPolicyObject.Resource.Kind ? NetworkPolicyObject.Resource.ApiVersion
        : kind == ClusterNetworkPolicyObject.Resource.Kind ? ClusterNetworkPolicyObject.Resource.ApiVersion
        : MultiNetworkPolicyObject.Resource.ApiVersion;
}
