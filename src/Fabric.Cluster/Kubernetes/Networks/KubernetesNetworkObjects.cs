using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Cluster.Kubernetes;

/// <summary>The cluster's Network objects in the Kubernetes API.</summary>
public sealed class KubernetesNetworkObjects(IKubernetesApi api, WorkQueues queues, ILogger log)
    : WatchedNetworkObjects<NetworkObject>(api, NetworkObject.Resource, NetworkObject.Finalizer, queues, log)
{
    /// <summary>The minimum interval between writes that only update the node count, which changes with each node's first and last pod.</summary>
    private static readonly TimeSpan s_minorWriteInterval = TimeSpan.FromSeconds(10);

    /// <summary>The time of each status write during the last such interval.</summary>
    private readonly Dictionary<ObjectKey, long> _writtenAt = [];

    private readonly TimeProvider _time = queues.Time;

    public override ImmutableArray<NetworkObservation>? Snapshot() => Objects.HasSynced ? base.Snapshot() : null;

    public override void SetResults(ImmutableSortedDictionary<string, NetworkResult> results)
    {
        foreach (var (key, _) in _writtenAt.Where(entry => _time.GetElapsedTime(entry.Value) >= s_minorWriteInterval))
            _writtenAt.Remove(key);
        base.SetResults(results);
    }

    protected override IEnumerable<ObjectWrite> PlanWrites(NetworkObject stored, NetworkResult result)
    {
        var (kind, key) = (NetworkObject.Resource, ObjectKey.Of(stored));
        if ((stored.Metadata.Finalizers ?? []).Contains(NetworkObject.Finalizer) != result.NeedsFinalizer)
        {
            // An object that is being deleted can't get a new finalizer.
            if (!result.NeedsFinalizer || stored.Metadata.DeletionTimestamp is null)
                yield return ObjectWrite.Finalizer(kind, stored, NetworkObject.Finalizer, result.NeedsFinalizer);
        }
        else if (result.Report is { } report && NetworkStatusChange.Of(stored, report, _time.GetUtcNow()) is { } change)
        {
            yield return new ObjectWrite(kind.Kind, key, stored.Metadata.ResourceVersion, report, (client, token) =>
            {
                _writtenAt[key] = _time.GetTimestamp();
                return client.ReplaceAsync(kind, stored with { Status = change.Status }, "status", token);
            })
            {
                Delay = change.IsMinor && _writtenAt.TryGetValue(key, out var at) ? s_minorWriteInterval - _time.GetElapsedTime(at) : TimeSpan.Zero,
            };
        }
    }

    protected override NetworkObservation Observe(NetworkObject stored) => Read(stored);

    // Names of objects are DNS names (RFC 1123), which are valid names of networks.
    public static NetworkObservation Read(NetworkObject stored) => new(
        new NetworkName(stored.Metadata.Name!),
        stored.Metadata.Uid!,
        stored.Metadata.ResourceVersion!,
        stored.Metadata.Generation ?? 0,
        stored.Metadata.DeletionTimestamp is not null,
        stored.Metadata.Finalizers?.Contains(NetworkObject.Finalizer) == true,
        NetworkSpecReader.Read(stored.Spec),
        stored.Status?.Vni is >= Vni.Min and <= Vni.Max and var vni ? new Vni((uint)vni) : null)
    {
        Access = NetworkSpecReader.ReadAccess(stored.Spec), CreatedAt = stored.Metadata.CreationTimestamp,
    };
}
