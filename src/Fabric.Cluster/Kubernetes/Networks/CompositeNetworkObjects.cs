using System.Collections.Immutable;
using Fabric.Actors;

namespace Fabric.Cluster.Kubernetes;

/// <summary>Combines all Kubernetes kinds that define virtual networks.</summary>
public sealed class CompositeNetworkObjects(ImmutableArray<INetworkObjects> kinds) : INetworkObjects
{
    public ChangeSignal Changed { get; } = new();

    /// <summary>Null until the informers of all kinds have synced.</summary>
    public ImmutableArray<NetworkObservation>? Snapshot()
    {
        var all = kinds.Select(k => k.Snapshot()).ToArray();
        return Array.Exists(all, k => k is null) ? null : [.. all.SelectMany(k => k!.Value)];
    }

    public void SetResults(ImmutableSortedDictionary<string, NetworkResult> results)
    {
        foreach (var kind in kinds)
            kind.SetResults(results);
    }

    public Task RunAsync(CancellationToken cancellationToken) =>
        TaskGroup.RunAsync(token => [.. kinds.SelectMany(k => (Task[])[k.RunAsync(token), k.Changed.ForwardAsync(Changed, token)])], cancellationToken);
}
