using System.Text.Json.Nodes;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.CniSpec;
using Fabric.Agent.Kubernetes;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.IpPools.Agent;

/// <summary>Records each local pod's pool in an annotation, so that a copy from a backup waits for that pool. Lives on the event loop.</summary>
internal sealed class PoolAnnotator(IKubernetesApi api, KnownPods pods, NodeProjection projection, WorkQueues queues, ILogger<PoolAnnotator> log) : IAgentPart
{
    /// <summary>A pass reads all ports, so the changes of a burst share one.</summary>
    private static readonly TimeSpan s_minInterval = TimeSpan.FromSeconds(1);

    private readonly ObjectWriter _writer = new(api, queues, "pool-annotations", "the annotation with a pod's PodIPPool can't be written; retrying", log);
    private readonly ChangeSignal _changed = new();

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // An ADD may be answered before the node's state has its port, so the end of the ADD is too early.
        projection.Changed += _changed.Raise;
        try
        {
            await TaskGroup.RunAsync(token =>
            [
                _writer.RunAsync(token), pods.CacheChanged.SubscribeAsync(_changed.Raise, token),
                _changed.SubscribeAsync(Plan, s_minInterval, queues.Time, token),
            ], cancellationToken);
        }
        finally
        {
            projection.Changed -= _changed.Raise;
        }
    }

    private void Plan()
    {
        foreach (var port in projection.State.Ports.Values)
        {
            if (port is not { IsDesired: true, IsOrphaned: false, Stage: PortStage.Ready, Request: { Pod: { } pod } request })
                continue;
            // A static pod is never restored.
            if (request.Attachment.IfName.Value != PodAnnotations.PrimaryInterface || pods.FindActive(pod) is not { MirrorOf: null } summary)
                continue;
            var desired = PoolOf(port) is { } pool ? summary.AssignmentTo(pool.Name) : null;
            if (desired != summary.Annotation(PodWorkload.AssignedPoolAnnotation))
                Write(summary, desired);
        }
        _writer.Prune();
    }

    /// <summary>A pod has no claim to an overflow pool or, on a virtual network, to any.</summary>
    private IpPool? PoolOf(PortState port) => port.Request is not { Virtual: null, UserBridge: null } ? null
        : projection.State.IpPools.Pools.FirstOrDefault(pool => !pool.Selection.Overflow && port.Addresses.Any(a => pool.SubnetOf(a.Address) is not null));

    /// <param name="value">Null removes the annotation.</param>
    private void Write(PodSummary pod, string? value)
    {
        // With the uid, the patch fails for another pod of the same name.
        var metadata = new JsonObject { ["uid"] = pod.Uid, ["annotations"] = new JsonObject { [PodWorkload.AssignedPoolAnnotation] = value } };
        var patch = new JsonObject { ["metadata"] = metadata }.ToJsonString();
        _writer.Set(new ObjectWrite(PodObject.Resource.Kind, new ObjectKey(pod.Namespace, pod.Name), pod.ResourceVersion, patch,
            (client, token) => client.PatchAsync(PodObject.Resource, pod.Namespace, pod.Name, StatusPatch.Patch(patch), "status", token)));
    }
}
