using System.Text.Json.Nodes;
using Fabric.Actors;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.Bgp.Agent;

/// <summary>Shows each BGP object's validation result in its status. An instance runs on the leader's event loop, for one term.</summary>
internal sealed class BgpStatusPublisher(BgpObjectSource source, IKubernetesApi api, WorkQueues queues, ILogger<BgpStatusPublisher> log)
{
    /// <summary>A pass reads all objects, so the changes of a burst share one.</summary>
    private static readonly TimeSpan s_minInterval = TimeSpan.FromMilliseconds(500);

    private readonly ObjectWriter _writer = new(api, queues, "bgp-objects", "the status of a BGP object can't be written", log);
    private readonly ChangeSignal _changed = new();

    public Task RunAsync(CancellationToken cancellationToken) => TaskGroup.RunAsync(token =>
    [
        _writer.RunAsync(token), _changed.SubscribeAsync(Plan, s_minInterval, queues.Time, token), source.Changed.SubscribeAsync(_changed.Raise, token),
        _writer.ForwardChangesAsync(source.PeerInformer, _changed, token), _writer.ForwardChangesAsync(source.AdvertisementInformer, _changed, token),
    ], cancellationToken);

    private void Plan()
    {
        if (source.Read() is not { } objects)
            return;
        foreach (var peer in source.Peers)
            Plan(BgpPeerObject.Resource, peer, peer.Status, objects);
        foreach (var advertisement in source.Advertisements)
            Plan(BgpAdvertisementObject.Resource, advertisement, advertisement.Status, objects);
        _writer.Prune();
    }

    private void Plan<T>(ResourceKind<T> kind, T o, BgpObjectStatus? old, BgpObjectSet objects)
        where T : class, IApiObject
    {
        var ready = objects.Faults.GetValueOrDefault(o.Metadata.Uid!) is { } fault
            ? new ObjectCondition(StatusPatch.Ready, "False", "Invalid", $"{fault.Message}; the object is ignored")
            : new ObjectCondition(StatusPatch.Ready, "True", "Valid", "kubectl fabric bgp --all-nodes shows the sessions and routes");
        var conditions = old?.Conditions ?? [];
        if (old?.ObservedGeneration == o.Metadata.Generation && conditions.Any(condition => condition with { LastTransitionTime = null } == ready))
            return;
        _writer.Set(ObjectWrite.Status(kind, o, ready, () => new JsonObject
        {
            ["observedGeneration"] = o.Metadata.Generation,
            ["conditions"] = StatusPatch.WithReadyCondition(conditions, ready.Status == "True", ready.Reason!, ready.Message!, queues.Time.GetUtcNow()).All,
        }));
    }
}
