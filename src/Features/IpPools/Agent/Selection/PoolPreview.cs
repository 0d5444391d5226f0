using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>Chooses pools for new pods as a node would if these objects were in effect, for evaluating a change in advance.</summary>
public sealed class PoolPreview(IEnumerable<PodIPPoolObject> objects)
{
    private readonly ImmutableArray<IpPool> _pools = [.. objects.Select(pool => ObservedPool.Of(pool).Pool).OfType<IpPool>()];

    /// <returns>Null if the spec is valid.</returns>
    public static string? FaultOf(PodIPPoolObject pool) => ObservedPool.Of(pool).Fault;

    public IpPool? PoolOf(IpAddress address) => _pools.FirstOrDefault(pool => pool.SubnetOf(address) is not null);

    /// <summary>Whether a pod's successor gets its addresses again through a claim, whichever pool selects it.</summary>
    public bool KeepsClaim(PodInfo pod, IReadOnlyDictionary<string, string>? annotations) => annotations?.ContainsKey(PodWorkload.ClaimAnnotation) == true
        || pod.Labels.ContainsKey(PodWorkload.PodNameLabel) && pod.Addresses.Any(address => PoolOf(address)?.Allocation == PoolAllocation.Persistent);

    /// <returns>The pool, which is null for the node's pod CIDR; or why the pod would get no address.</returns>
    public (IpPool? Pool, string? Refusal) Choose(PodInfo pod, IReadOnlyDictionary<string, string>? annotations,
        ImmutableSortedDictionary<string, string> namespaceLabels, ImmutableSortedDictionary<string, string> nodeLabels)
    {
        var labels = new PoolSelectorLabels(pod.Namespace, namespaceLabels, pod.Labels, nodeLabels);
        var choice = PoolChoice.Of(labels, annotations?.GetValueOrDefault(PodWorkload.PoolAnnotation), _pools, []);
        return ((choice as PoolChoice.Chosen)?.Pool, (choice as PoolChoice.Refused)?.Reason);
    }
}
