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
    private readonly TimeProvider _time;
    private readonly DeletionCheck<T> _deletions;
    private readonly ChangeSignal _resultsChanged = new();
    private ImmutableSortedDictionary<string, NetworkResult> _results = ImmutableSortedDictionary<string, NetworkResult>.Empty;
    private (object? Objects, long Deletions) _cached;
    private ImmutableArray<NetworkObservation> _observations = [];

    /// <param name="log">Logs a failure once, however long it lasts.</param>
    /// <param name="isOptional">Whether the CRD is optional, so that its absence is not logged.</param>
    protected WatchedNetworkObjects(IKubernetesApi api, ResourceKind<T> kind, string finalizer, TimeProvider time, ILogger log, bool isOptional = false)
    {
        (_time, _deletions) = (time, new DeletionCheck<T>(api, kind, finalizer, time, log));
        Objects = new Informer<T, T>(api, kind, ObjectQuery.All, o => o, time, log) { LogsMissingKind = !isOptional };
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

    public void SetResults(ImmutableSortedDictionary<string, NetworkResult> results)
    {
        _results = results;
        _resultsChanged.Raise();
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            await TaskGroup.RunAsync(token =>
            [
                Objects.RunAsync(token), WriteAsync(token), _deletions.RunAsync(Objects, o => o, token), _deletions.Changed.ForwardAsync(Changed, token),
            ], cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
        }
    }

    /// <summary>Extracts the requested network from an object.</summary>
    protected abstract NetworkObservation Observe(T stored);

    /// <summary>Writes the results of reconciliation to the objects.</summary>
    /// <param name="results">The results by object uid.</param>
    /// <returns>The requeue delay, and whether a write failed. After a failure, even new results wait for that delay.</returns>
    protected abstract Task<(TimeSpan? Next, bool HasFailed)> WriteAsync(
        IEnumerable<T> objects, ImmutableSortedDictionary<string, NetworkResult> results, CancellationToken cancellationToken);

    // Every change of an object produces new results, so waiting for results is enough.
    private async Task WriteAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var seen = _resultsChanged.Count;
            var (next, hasFailed) = await WriteAsync(Objects.Objects.Values, _results, cancellationToken);
            if (hasFailed)
                await Task.Delay(next!.Value, _time, cancellationToken);
            else
                await _resultsChanged.WaitAsync(seen, next, _time, cancellationToken);
        }
    }
}
