namespace Fabric.Actors;

/// <summary>A <see cref="WorkQueue{TKey}"/> with a single item: the next pass of a reconciler. All requests that wait are served by one pass.</summary>
public sealed class WorkQueue
{
    private const bool Pass = true;

    private readonly WorkQueue<bool> _queue;

    internal WorkQueue(WorkQueue<bool> queue) => _queue = queue;

    /// <summary>Why the last pass failed, or null.</summary>
    public WorkFailure? Failure => _queue.Failure;

    /// <summary>Requests a pass. It does not shorten a backoff.</summary>
    public void Add() => _queue.Add(Pass);

    /// <summary>Requests a pass after a delay, unless one is due earlier.</summary>
    public void AddAfter(TimeSpan delay) => _queue.AddAfter(Pass, delay);

    /// <inheritdoc cref="WorkQueue{TKey}.Retry"/>
    public void Retry() => _queue.Retry(Pass);

    /// <summary>Runs a first pass at once, and further ones on request, until cancelled.</summary>
    public Task RunAsync(Func<CancellationToken, ValueTask<WorkResult>> reconcile, CancellationToken cancellationToken)
    {
        _queue.Add(Pass);
        return _queue.RunAsync((_, token) => reconcile(token), cancellationToken);
    }
}
