using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Cluster.Kubernetes;

/// <summary>Sets the Ready condition of NodeNetworks whose agent is absent and can't update it.</summary>
/// <remarks>
/// An agent that has lost only the cluster store still runs, and rightly overwrites the condition. So the write is repeated only rarely. Used on one event
/// loop.
/// </remarks>
/// <param name="log">Logs a failure once, however long it lasts.</param>
internal sealed class AbsentAgentReporter(IKubernetesApi api, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(30);

    /// <summary>An agent that stopped gracefully, as in an upgrade, usually restarts within this time.</summary>
    private static readonly TimeSpan RestartGracePeriod = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan RepeatAfter = TimeSpan.FromMinutes(5);

    private readonly Informer<NodeNetworkObject, CachedStatus> _objects = new(api, NodeNetworkObject.Resource, ObjectQuery.All,
        o => new CachedStatus(o.Metadata.ResourceVersion, o.Status is { Conditions.IsDefault: false } status ? status.Conditions : [])
        {
            OwnerlessUid = o.Metadata.OwnerReferences is { IsDefaultOrEmpty: false } ? null : o.Metadata.Uid,
        }, time, log);

    private readonly SortedDictionary<NodeName, (AbsentAgent Agent, long At)> _marked = [];
    private readonly FailureStreak _failures = new();

    private sealed record CachedStatus(string? Version, ImmutableArray<ObjectCondition> Conditions)
    {
        /// <summary>Null if the object has an owner.</summary>
        public string? OwnerlessUid { get; init; }
    }

    /// <summary>The watched NodeNetworks that have no owner, for <see cref="NodeNetworkCollector"/>.</summary>
    public IEnumerable<(string Name, string? Uid)> Ownerless =>
        _objects.Objects.Where(o => o.Value.OwnerlessUid is not null).Select(o => (o.Key.Name, o.Value.OwnerlessUid));

    /// <summary>The nodes without a running agent.</summary>
    public ImmutableSortedDictionary<NodeName, AbsentAgent> Absent { get; set; } = ImmutableSortedDictionary<NodeName, AbsentAgent>.Empty;

    /// <summary>Updates the NodeNetworks of absent agents until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) =>
        TaskGroup.RunAsync(token => [_objects.RunAsync(token), MarkAsync(token)], cancellationToken);

    private async Task MarkAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            foreach (var returned in _marked.Keys.Where(n => !Absent.ContainsKey(n)).ToList())
                _marked.Remove(returned);
            await Task.Delay(await TryMarkAsync(Absent, cancellationToken) ? PollInterval : RetryAfter, time, cancellationToken);
        }
    }

    private async Task<bool> TryMarkAsync(ImmutableSortedDictionary<NodeName, AbsentAgent> absent, CancellationToken cancellationToken)
    {
        try
        {
            foreach (var (node, agent) in absent)
            {
                if (_objects.Objects.TryGetValue(new ObjectKey(null, node.Value), out var cached) && IsDue(node, agent, cached))
                    await MarkAsync(node, agent, cached, cancellationToken);
            }
            _failures.Reset();
            return true;
        }
        catch (KubernetesException e)
        {
            if (_failures.RecordFailure())
                log.LogWarning("the NodeNetworks of unreachable agents can't be updated: {Reason}", e.Message);
            return false;
        }
    }

    private bool IsDue(NodeName node, AbsentAgent agent, CachedStatus cached)
    {
        if (agent.State != MemberState.Unreachable && time.GetUtcNow() - agent.Since < RestartGracePeriod)
            return false;
        if (_marked.TryGetValue(node, out var last) && last.Agent == agent && time.GetElapsedTime(last.At) < RepeatAfter)
            return false;
        return cached.Conditions.FirstOrDefault(c => c.Type == AgentAbsence.Type) is { } ready
            && ready with { LastTransitionTime = null } != AgentAbsence.Condition(agent) with { LastTransitionTime = null };
    }

    private async Task MarkAsync(NodeName node, AbsentAgent agent, CachedStatus cached, CancellationToken cancellationToken)
    {
        // A merge patch replaces the whole list. The resourceVersion makes it fail if the agent has written meanwhile.
        var conditions = cached.Conditions.Where(c => c.Type != AgentAbsence.Type).Prepend(AgentAbsence.Condition(agent));
        var patch = new ApiPatch.Merge(System.Text.Encoding.UTF8.GetBytes(new JsonObject
        {
            ["metadata"] = new JsonObject { ["resourceVersion"] = cached.Version },
            ["status"] = new JsonObject
            {
                ["conditions"] = new JsonArray([.. conditions.Select(c =>
                    JsonSerializer.SerializeToNode(c, KubernetesJson.Default.ObjectCondition))]),
            },
        }.ToJsonString()));
        try
        {
            await api.PatchAsync(NodeNetworkObject.Resource, null, node.Value, patch, "status", cancellationToken);
            _marked[node] = (agent, time.GetTimestamp());
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.Conflict or ApiFault.NotFound)
        {
            // The watch delivers the latest object, and the next poll decides again.
        }
    }
}
