using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.IpPools.Agent;

/// <summary>The PodIPPool objects. Every node watches them, so that a pod that is created together with its pool waits for it.</summary>
internal sealed class PoolWatch(IKubernetesApi api, KnownNamespaces namespaces, TimeProvider time, ILogger<PoolWatch> log, Func<double> jitter) : IAgentPart
{
    private readonly Informer<PodIPPoolObject, ObservedPool> _pools = new(api, PodIPPoolObject.Resource, ObjectQuery.All, ObservedPool.Of, time, log, jitter)
    {
        IsOptional = true,
        OnChanged = (_, _) => namespaces.Start(),
    };

    public bool StartsBeforeRecovery => true;

    public ChangeSignal Changed => _pools.Changed;

    public ImmutableSortedDictionary<ObjectKey, ObservedPool> Objects => _pools.Objects;

    /// <summary>Whether the first list has neither arrived nor failed.</summary>
    public bool IsStarting => _pools is { HasSynced: false, Fault: null };

    public bool IsCurrent => _pools is { HasSynced: true, Fault: null };

    public ObservedPool? Find(string name) => Objects.GetValueOrDefault(new ObjectKey(null, name));

    public Task CheckDeletionsAsync(DeletionCheck<PodIPPoolObject> check, CancellationToken cancellationToken) =>
        check.RunAsync(_pools, pool => pool.Object, cancellationToken);

    public Task RunAsync(CancellationToken cancellationToken) => _pools.RunAsync(cancellationToken);
}
