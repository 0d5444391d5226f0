using System.Text.Json;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.Bgp.Agent;

/// <summary>On the leader, writes each BGP object's validation result to its status. Lives on the event loop.</summary>
internal sealed class BgpStatusWriter(BgpObjectSource source, ClusterLink cluster, IKubernetesApi api, TimeProvider time, ILogger<BgpStatusWriter> log)
    : IAgentPart
{
    private const string Ready = "Ready";

    private readonly ApiWriteLoop _loop = new(TimeSpan.FromSeconds(1), time, log);

    public Task RunAsync(CancellationToken cancellationToken) => _loop.RunAsync(() => TryWriteAsync(cancellationToken), cancellationToken);

    private async Task<bool> TryWriteAsync(CancellationToken cancellationToken)
    {
        if (!cluster.IsLeader || source.Read() is not { } objects)
            return true;
        var (peers, advertisements) = (source.Peers.ToList(), source.Advertisements.ToList());
        try
        {
            foreach (var peer in peers)
                await WriteAsync(BgpPeerObject.Resource, peer.Metadata, peer.Status, objects, cancellationToken);
            foreach (var advertisement in advertisements)
                await WriteAsync(BgpAdvertisementObject.Resource, advertisement.Metadata, advertisement.Status, objects, cancellationToken);
            _loop.Succeeded();
            return true;
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.Conflict or ApiFault.NotFound)
        {
            // The watch is about to bring the object's newer version.
            return true;
        }
        catch (KubernetesException e)
        {
            _loop.Failed("the status of a BGP object can't be written", e);
            return false;
        }
    }

    private async Task WriteAsync<T>(ResourceKind<T> kind, ObjectMeta meta, BgpObjectStatus? old, BgpObjectSet objects, CancellationToken cancellationToken)
        where T : class, IApiObject
    {
        var previous = old?.Conditions?.FirstOrDefault(condition => condition.Type == Ready);
        var ready = objects.Faults.GetValueOrDefault(meta.Uid!) is { } fault
            ? new ObjectCondition(Ready, "False", "Invalid", $"{fault.Message}; the object is ignored")
            : new ObjectCondition(Ready, "True", "Valid", "kubectl fabric bgp --all-nodes shows the sessions and routes");
        ready = ready with { LastTransitionTime = previous?.Status == ready.Status ? previous.LastTransitionTime : time.GetUtcNow() };
        if (ready == previous && old!.ObservedGeneration == meta.Generation)
            return;
        var patch = new BgpStatusPatch(new ObjectMeta(ResourceVersion: meta.ResourceVersion), new BgpObjectStatus(meta.Generation, [ready]));
        await api.PatchAsync(
            kind, null, meta.Name!, new ApiPatch.Merge(JsonSerializer.SerializeToUtf8Bytes(patch, BgpObjectJson.Default.BgpStatusPatch)), "status",
                cancellationToken);
    }
}
