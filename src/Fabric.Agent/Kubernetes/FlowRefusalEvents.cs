using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>Writes an Event on each object whose flows this node's Open vSwitch refuses, or on the Node if the API has no such object.</summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class FlowRefusalEvents(IKubernetesApi api, NodeOptions options, Reconciler reconciler,
    IEnumerable<FlowOwnerKind> kinds, WorkQueues queues, ILogger<FlowRefusalEvents> log) : IAgentPart
{
    public const string Reason = "FabricFlowsRefused";

    /// <summary>A full flow table may refuse thousands of Services on every node at once.</summary>
    private const int MaxEventsPerRound = 10;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly HashSet<FlowRefusal> _written = [];

    private readonly WorkQueue _queue = queues.Create(
        new WorkQueueOptions("events") { Problem = "the Event about refused flows could not be written, and is tried again" }, log);

    public Task RunAsync(CancellationToken cancellationToken)
    {
        reconciler.Reconciled += () =>
        {
            if (!reconciler.Refusals.IsEmpty || _written.Count > 0)
                _queue.Add();
        };
        return _queue.RunAsync(WriteAsync, cancellationToken);
    }

    private async ValueTask<WorkResult> WriteAsync(CancellationToken cancellationToken)
    {
        var (current, node) = (reconciler.Refusals, options.NodeName);
        _written.IntersectWith(current);
        foreach (var refusal in current.Where(r => !_written.Contains(r)).Take(MaxEventsPerRound).ToArray())
        {
            try
            {
                // kubectl describe also finds a Node's Events if the uid is the Node's name.
                var involved = (kinds.FirstOrDefault(k => k.Kind == refusal.Kind) is { } kind ? await kind.FindAsync(api, refusal, cancellationToken) : null)
                    ?? new InvolvedObject("v1", "Node", node.Value, null, node.Value);
                await WarningEvents.WriteAsync(api, node, involved, Reason, $"On node {node}, {refusal}", queues.Time.GetUtcNow(), cancellationToken);
            }
            catch (KubernetesException e)
            {
                return e.ToWorkResult();
            }
            _written.Add(refusal);
        }
        return current.IsEmpty ? WorkResult.Done : WorkResult.RequeueAfter(current.All(_written.Contains) ? null : Interval) with { Pause = Interval };
    }
}

/// <summary>A kind of object that has flows, and gets an Event if they are refused. Features register their own kinds.</summary>
/// <param name="FindAsync">Returns null if the object is gone.</param>
public sealed record FlowOwnerKind(string Kind, Func<IKubernetesApi, FlowRefusal, CancellationToken, Task<InvolvedObject?>> FindAsync)
{
    public static FlowOwnerKind Of<T>(ResourceKind<T> kind)
        where T : class, IApiObject => new(kind.Kind, async (api, refusal, cancellationToken) =>
    {
        try
        {
            // The agent has permission to list all of these kinds, but not to get all of them.
            var query = new ObjectQuery(refusal.Namespace, FieldSelector: $"metadata.name={refusal.Name}");
            InvolvedObject? involved = null;
            await kind.InServedVersionAsync(async served =>
            {
                if ((await api.ListAsync(served, query, 1, null, null, cancellationToken)).Items is [var found, ..])
                    involved = new InvolvedObject(served.ApiVersion, kind.Kind, refusal.Name, refusal.Namespace, found.Metadata.Uid);
            });
            return involved;
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            // The cluster does not have this custom resource.
            return null;
        }
    });
}
