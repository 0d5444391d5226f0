using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Cluster.Kubernetes;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Compatibility.Agent;

/// <summary>The objects of one ovn4nfv kind, each of which defines a virtual network.</summary>
/// <remarks>A kind that can't be read must not block other kinds, so it counts as empty until it can be read.</remarks>
/// <param name="node">The node that the Events name as their source.</param>
public sealed class Ovn4nfvNetworkObjects(IKubernetesApi api, Ovn4nfvKind kind, NodeName node, WorkQueues queues, ILogger log)
    : WatchedNetworkObjects<Ovn4nfvObject>(api, kind.Resource, kind.Finalizer, queues, log, isOptional: true)
{
    private readonly Ovn4nfvWrites _writes = new(kind, node, queues.Time);

    protected override IEnumerable<ObjectWrite> PlanWrites(Ovn4nfvObject stored, NetworkResult result) => _writes.For(stored, result);

    protected override NetworkObservation Observe(Ovn4nfvObject stored) => Read(kind, stored);

    public static NetworkObservation Read(Ovn4nfvKind kind, Ovn4nfvObject stored)
    {
        var (name, desired) = Ovn4nfvSpecReader.Read(stored);
        return new NetworkObservation(
            name,
            stored.Metadata.Uid!,
            stored.Metadata.ResourceVersion!,
            stored.Metadata.Generation ?? 0,
            stored.Metadata.DeletionTimestamp is not null,
            stored.Metadata.Finalizers?.Contains(kind.Finalizer) == true,
            desired with { Routing = kind.IsRouted ? NetworkRouting.RoutedIfDisjoint : NetworkRouting.Isolated },
            Ovn4nfvKind.VniOf(stored))
        {
            Ref = new ObjectRef(kind.Resource.Kind, stored.Metadata.Namespace!, stored.Metadata.Name!, stored.Metadata.Uid!, stored.Metadata.ResourceVersion!),
            Access = Ovn4nfvAccessReader.Read(stored.Metadata), CreatedAt = stored.Metadata.CreationTimestamp,
        };
    }
}
