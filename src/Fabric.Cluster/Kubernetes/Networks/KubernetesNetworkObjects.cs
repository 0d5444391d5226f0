using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Cluster.Kubernetes;

/// <summary>The cluster's Network objects in the Kubernetes API.</summary>
public sealed class KubernetesNetworkObjects(IKubernetesApi api, TimeProvider time, ILogger log)
    : WatchedNetworkObjects<NetworkObject>(api, NetworkObject.Resource, NetworkObject.Finalizer, time, log)
{
    private readonly NetworkObjectWriter _writer = new(api, time, log);

    public override ImmutableArray<NetworkObservation>? Snapshot() => Objects.HasSynced ? base.Snapshot() : null;

    protected override async Task<(TimeSpan? Next, bool HasFailed)> WriteAsync(
        IEnumerable<NetworkObject> objects, ImmutableSortedDictionary<string, NetworkResult> results, CancellationToken cancellationToken) =>
        (await _writer.WriteAsync(objects, results, cancellationToken), _writer.IsApiUnavailable);

    // Names of objects are DNS names (RFC 1123), which are valid names of networks.
    protected override NetworkObservation Observe(NetworkObject stored) => new(
        new NetworkName(stored.Metadata.Name!),
        stored.Metadata.Uid!,
        stored.Metadata.ResourceVersion!,
        stored.Metadata.Generation ?? 0,
        stored.Metadata.DeletionTimestamp is not null,
        stored.Metadata.Finalizers?.Contains(NetworkObject.Finalizer) == true,
        NetworkSpecReader.Read(stored.Spec),
        stored.Status?.Vni is >= Vni.Min and <= Vni.Max and var vni ? new Vni((uint)vni) : null);
}
