using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.Cluster.Kubernetes;

/// <summary>Watches and updates the objects of one kind that define virtual networks. An instance runs once, for one leader term.</summary>
/// <remarks>Not thread-safe: use it on a single event loop.</remarks>
public abstract class WatchedNetworkObjects<T> : INetworkObjects
    where T : class, IApiObject
{
    private readonly DeletionCheck<T> _deletions;
    private readonly ObjectWriter _writer;
    private (object? Objects, long Deletions) _cached;
    private ImmutableArray<NetworkObservation> _observations = [];

    /// <param name="log">Logs a failure once, however long it lasts.</param>
    /// <param name="isOptional">Whether the CRD is optional, so that its absence is not logged.</param>
    protected WatchedNetworkObjects(IKubernetesApi api, ResourceKind<T> kind, string finalizer, WorkQueues queues, ILogger log, bool isOptional = false)
    {
        _deletions = new DeletionCheck<T>(api, kind, finalizer, queues, log);
        _writer = new ObjectWriter(api, queues, "network-objects", "the status of a network can't be written", log);
        Objects = new Informer<T, T>(api, kind, ObjectQuery.All, o => o, queues.Time, log) { LogsMissingKind = !isOptional };
    }

    public ChangeSignal Changed => Objects.Changed;

    protected Informer<T, T> Objects { get; }

    public virtual ImmutableArray<NetworkObservation>? Snapshot()
    {
        if (!ReferenceEquals(_cached.Objects, Objects.Objects) || _cached.Deletions != _deletions.Changed.Count)
        {
            _cached = (Objects.Objects, _deletions.Changed.Count);
            _observations = [.. Objects.Objects.Values.Where(stored => !_deletions.IsUncertain(stored)).Select(Observe)];
        }
        return _observations;
    }

    // Every change of an object produces new results.
    public virtual void SetResults(ImmutableSortedDictionary<string, NetworkResult> results)
    {
        foreach (var stored in Objects.Objects.Values)
        {
            foreach (var write in results.GetValueOrDefault(stored.Metadata.Uid!) is { } result ? PlanWrites(stored, result) : [])
                _writer.Set(write);
        }
        _writer.Prune();
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            await TaskGroup.RunAsync(token =>
            [
                Objects.RunAsync(token), _writer.RunAsync(token), _deletions.RunAsync(Objects, o => o, token), _deletions.Changed.ForwardAsync(Changed, token),
            ], cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
        }
    }

    /// <summary>Extracts the requested network from an object.</summary>
    protected abstract NetworkObservation Observe(T stored);

    /// <summary>The next writes that make an object show its result.</summary>
    protected abstract IEnumerable<ObjectWrite> PlanWrites(T stored, NetworkResult result);
}
