using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Actors;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Cluster.Kubernetes;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>Keeps this node's NodeNetwork up to date. <c>kubectl get nodenetworks</c> gives an overview of the fabric.</summary>
/// <remarks>
/// It is written when something has changed, on average at most every 30 s, and else only as a heartbeat. It is also written when another agent has marked
/// this one as absent (<see cref="AgentAbsence"/>), so the object is watched. It belongs to the Node and is deleted with it. Lives on the event loop.
/// </remarks>
/// <param name="jitter">Returns a random number from 0 to 1 that spreads out the nodes' watch retries.</param>
public sealed class NodeNetworkReporter(
    IKubernetesApi api, OwnNode ownNode, NodeParameters node, Func<AgentStatus> readStatus, WorkQueues queues, ILogger<NodeNetworkReporter> log,
    Func<double>? jitter = null)
{
    /// <summary>The token bucket's size: this many condition transitions are written without delay, because users and programs wait for them.</summary>
    private const int Burst = 5;

    /// <summary>The heartbeats of all nodes together. Their leases take most of what the API server is asked at rest.</summary>
    private const int MaxHeartbeatsPerSecond = 10;

    private static readonly TimeSpan MinHeartbeatInterval = TimeSpan.FromMinutes(1);

    /// <summary>The time to earn one token. Changes other than condition transitions wait this long after the last write.</summary>
    public static TimeSpan WriteInterval { get; } = TimeSpan.FromSeconds(30);

    /// <summary>The shorter interval is below the DaemonSet's minReadySeconds, so that a finished rollout shows ready nodes.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2), PollIntervalUntilReady = TimeSpan.FromSeconds(0.5);

    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(2);

    private readonly Informer<NodeNetworkObject, NodeNetworkObject> _stored = new(api, NodeNetworkObject.Resource,
        new ObjectQuery(FieldSelector: $"metadata.name={node.Options.NodeName.Value}"), o => o, queues.Time, log, jitter);

    private readonly WorkQueue _queue = queues.Create(new WorkQueueOptions("node-network") { Problem = "this node's NodeNetwork was not written" }, log);
    private readonly TimeProvider _time = queues.Time;
    private (double Tokens, long At) _bucket = (Burst, queues.Time.GetTimestamp());
    private NodeNetworkStatus? _written;
    private string? _handledMarkVersion;

    /// <summary>How often an unchanged status is written. Its age is the only sign of life if no leader is left to mark absent agents.</summary>
    public static TimeSpan HeartbeatIntervalOf(PeerCounts peers)
    {
        var nodes = 1 + peers.Up + peers.Leaving + peers.Joining + peers.Unreachable + peers.Down;
        var interval = TimeSpan.FromSeconds(1) * nodes / MaxHeartbeatsPerSecond;
        return interval > MinHeartbeatInterval ? interval : MinHeartbeatInterval;
    }

    /// <summary>Keeps the object up to date until cancelled, and then marks the agent as stopped.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            await TaskGroup.RunAsync(groupToken => [_stored.RunAsync(groupToken), ReportAsync(groupToken)], cancellationToken);
        }
        finally
        {
            if (_written is { } last)
                await ReportStopAsync(last);
        }
    }

    /// <summary>Marks this agent as stopped. The leader does that too, but there is no leader when all agents stop.</summary>
    private async Task ReportStopAsync(NodeNetworkStatus last)
    {
        var now = _time.GetUtcNow();
        var stopped = AgentAbsence.Condition(new AbsentAgent(MemberState.Down, "its agent has stopped", now));
        using var deadline = new CancellationTokenSource(StopTimeout, _time);
        try
        {
            await PatchAsync(last with { Conditions = [stopped, .. last.Conditions.Where(c => c.Type != stopped.Type)], LastUpdated = now }, deadline.Token);
        }
        catch (Exception e) when (e is KubernetesException or OperationCanceledException)
        {
            log.LogInformation("this node's NodeNetwork was not marked as stopped: {Reason}",
                e is KubernetesException ? e.Message : "the API server does not answer");
        }
    }

    private async Task ReportAsync(CancellationToken cancellationToken)
    {
        await ownNode.WaitAsync(cancellationToken);
        await _queue.RunAsync(ReconcileAsync, cancellationToken);
    }

    private async ValueTask<WorkResult> ReconcileAsync(CancellationToken cancellationToken)
    {
        // The watch may deliver the absence mark again after it has been overwritten.
        var mark = _stored.Objects.Values.FirstOrDefault(o => AgentAbsence.IsSetOn(o) && o.Metadata.ResourceVersion != _handledMarkVersion);
        var agent = readStatus();
        var status = NodeNetworkReport.Of(agent, node, mark?.Status ?? _written);
        var newTokens = _time.GetElapsedTime(_bucket.At) / WriteInterval;
        var isHeartbeatDue = _time.GetElapsedTime(_bucket.At) >= HeartbeatIntervalOf(status.Peers);
        var isDue = _written is null || isHeartbeatDue || (_bucket.Tokens + newTokens >= 1 && !StatusesOf(status).SequenceEqual(StatusesOf(_written)))
            || (newTokens >= 1 && (mark is not null || IsOutdated() || !NodeNetworkReport.AreEquivalent(status, _written)));
        if (!isDue)
            return WorkResult.RequeueAfter(agent.Readiness.IsReady ? PollInterval : PollIntervalUntilReady);
        try
        {
            await WriteAsync(status, cancellationToken);
        }
        catch (KubernetesException e)
        {
            return e.Fault == ApiFault.NotFound
                ? WorkResult.FailedIf($"{e.Message}; is the CustomResourceDefinition nodenetworks.fabric.cni.dev installed?")
                : e.ToWorkResult();
        }
        (_written, _handledMarkVersion) = (status, mark?.Metadata.ResourceVersion ?? _handledMarkVersion);
        _bucket = (Math.Min(Burst, _bucket.Tokens + newTokens) - 1, _time.GetTimestamp());
        return WorkResult.RequeueAfter(TimeSpan.Zero);

        static IEnumerable<(string, string)> StatusesOf(NodeNetworkStatus status) => status.Conditions.Select(c => (c.Type, c.Status));
    }

    /// <summary>Whether the object was deleted, or restored from a backup, since the last write.</summary>
    /// <remarks>Only the time is compared, because an older CustomResourceDefinition may prune other fields.</remarks>
    private bool IsOutdated() => _stored.HasSynced
        && _stored.Objects.Values.FirstOrDefault()?.Status?.LastUpdated.ToUnixTimeSeconds() != _written?.LastUpdated.ToUnixTimeSeconds();

    private async Task WriteAsync(NodeNetworkStatus status, CancellationToken cancellationToken)
    {
        try
        {
            await PatchAsync(status, cancellationToken);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            await CreateAsync(cancellationToken);
            await PatchAsync(status, cancellationToken);
        }
    }

    private async Task PatchAsync(NodeNetworkStatus status, CancellationToken cancellationToken)
    {
        var patch = new ApiPatch.Merge(System.Text.Encoding.UTF8.GetBytes(new JsonObject
        {
            ["status"] = JsonSerializer.SerializeToNode(
                new NodeNetworkObject(new ObjectMeta(), status), NodeNetworkObject.Resource.Json)!["status"]!.DeepClone(),
        }.ToJsonString()));
        await api.PatchAsync(NodeNetworkObject.Resource, null, node.Options.NodeName.Value, patch, "status", cancellationToken);
    }

    private async Task CreateAsync(CancellationToken cancellationToken)
    {
        var owner = await ownNode.WaitAsync(cancellationToken);
        try
        {
            await api.CreateAsync(NodeNetworkObject.Resource, new NodeNetworkObject(new ObjectMeta(
                node.Options.NodeName.Value,
                OwnerReferences: [new OwnerReference("v1", "Node", owner.Metadata.Name!, owner.Metadata.Uid!)])), cancellationToken);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.AlreadyExists)
        {
            // An earlier attempt has created it, and the answer was lost.
        }
    }
}
