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
internal sealed class AbsentAgentReporter(IKubernetesApi api, WorkQueues queues, ILogger log)
{
    /// <summary>A pass reads all absent agents, so the changes of a burst share one.</summary>
    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1);

    /// <summary>An agent that stopped gracefully, as in an upgrade, usually restarts within this time.</summary>
    private static readonly TimeSpan RestartGracePeriod = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan RepeatAfter = TimeSpan.FromMinutes(5);

    private readonly Informer<NodeNetworkObject, CachedStatus> _objects = new(api, NodeNetworkObject.Resource, ObjectQuery.All,
        o => new CachedStatus(o.Metadata.ResourceVersion, o.Status is { Conditions.IsDefault: false } status ? status.Conditions : [])
        {
            OwnerlessUid = o.Metadata.OwnerReferences is { IsDefaultOrEmpty: false } ? null : o.Metadata.Uid,
        }, queues.Time, log);

    private readonly SortedDictionary<NodeName, (AbsentAgent Agent, long At)> _marked = [];
    private readonly ObjectWriter _writer = new(api, queues, "absent-agents", "the NodeNetworks of unreachable agents can't be updated", log);
    private readonly ChangeSignal _changed = new();

    private sealed record CachedStatus(string? Version, ImmutableArray<ObjectCondition> Conditions)
    {
        /// <summary>Null if the object has an owner.</summary>
        public string? OwnerlessUid { get; init; }
    }

    /// <summary>The watched NodeNetworks that have no owner, for <see cref="NodeNetworkCollector"/>.</summary>
    public IEnumerable<(string Name, string? Uid)> Ownerless =>
        _objects.Objects.Where(o => o.Value.OwnerlessUid is not null).Select(o => (o.Key.Name, o.Value.OwnerlessUid));

    /// <summary>The nodes without a running agent.</summary>
    public ImmutableSortedDictionary<NodeName, AbsentAgent> Absent
    {
        get;
        set
        {
            if (!field.IsEmpty || !value.IsEmpty)
                _changed.Raise();
            field = value;
        }
    } = ImmutableSortedDictionary<NodeName, AbsentAgent>.Empty;

    /// <summary>Updates the NodeNetworks of absent agents until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => TaskGroup.RunAsync(token =>
    [
        _objects.RunAsync(token), _objects.Changed.ForwardAsync(_changed, token), _writer.RunAsync(token),
        _changed.SubscribeAsync(Plan, MinInterval, queues.Time, token),
    ], cancellationToken);

    private void Plan()
    {
        foreach (var returned in _marked.Keys.Where(n => !Absent.ContainsKey(n)).ToList())
            _marked.Remove(returned);
        foreach (var (node, agent) in Absent)
        {
            var key = new ObjectKey(null, node.Value);
            if (_objects.Objects.GetValueOrDefault(key) is not { } cached || !IsOutdated(cached, agent))
                continue;
            _writer.Set(new ObjectWrite(NodeNetworkObject.Resource.Kind, key, cached.Version, agent,
                (client, token) => MarkAsync(client, node, agent, cached, token)) { Delay = DelayFor(node, agent) });
        }
        _writer.Prune();
    }

    private static bool IsOutdated(CachedStatus cached, AbsentAgent agent) => cached.Conditions.FirstOrDefault(c => c.Type == AgentAbsence.Type) is { } ready
        && ready with { LastTransitionTime = null } != AgentAbsence.Condition(agent) with { LastTransitionTime = null };

    private TimeSpan DelayFor(NodeName node, AbsentAgent agent)
    {
        if (_marked.TryGetValue(node, out var last) && last.Agent == agent)
            return RepeatAfter - queues.Time.GetElapsedTime(last.At);
        return agent.State == MemberState.Unreachable ? TimeSpan.Zero : RestartGracePeriod - (queues.Time.GetUtcNow() - agent.Since);
    }

    private async Task MarkAsync(IKubernetesApi client, NodeName node, AbsentAgent agent, CachedStatus cached, CancellationToken cancellationToken)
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
        await client.PatchAsync(NodeNetworkObject.Resource, null, node.Value, patch, "status", cancellationToken);
        _marked[node] = (agent, queues.Time.GetTimestamp());
    }
}
