namespace Fabric.Actors;

/// <summary>A <see cref="WorkQueue{TKey}"/> with a single item: the next pass of a reconciler. All requests that wait are served by one pass.</summary>
public sealed class WorkQueue
{
    private const bool Pass = true;

    private readonly WorkQueue<bool> _queue;
    private readonly ChangeSignal _passEnded = new();
    private long _passesStarted, _passesEnded, _awaitedPass;
    private bool _isRunning;

    internal WorkQueue(WorkQueue<bool> queue) => _queue = queue;

    /// <summary>Why the last pass failed, or null.</summary>
    public WorkFailure? Failure => _queue.Failure;

    /// <summary>Requests a pass. It does not shorten a backoff.</summary>
    public void Add() => _queue.Add(Pass);

    /// <summary>Requests a pass after a delay, unless one is due earlier.</summary>
    public void AddAfter(TimeSpan delay) => _queue.AddAfter(Pass, delay);

    /// <inheritdoc cref="WorkQueue{TKey}.Retry"/>
    public void Retry() => _queue.Retry(Pass);

    /// <summary>Requests a pass without delay, and completes when it has ended. It completes at once if the queue does not run.</summary>
    public Task FlushAsync()
    {
        var pass = _awaitedPass = _passesStarted + 1;
        _queue.EndPause();
        _queue.Retry(Pass);
        return _passEnded.UntilAsync(() => _passesEnded >= pass || !_isRunning, CancellationToken.None);
    }

    /// <summary>Runs a first pass at once, and further ones on request, until cancelled.</summary>
    public async Task RunAsync(Func<CancellationToken, ValueTask<WorkResult>> reconcile, CancellationToken cancellationToken)
    {
        _queue.Add(Pass);
        _isRunning = true;
        try
        {
            await _queue.RunAsync((_, token) => RunPassAsync(reconcile, token), cancellationToken);
        }
        finally
        {
            _isRunning = false;
            _passEnded.Raise();
        }
    }

    private async ValueTask<WorkResult> RunPassAsync(Func<CancellationToken, ValueTask<WorkResult>> reconcile, CancellationToken cancellationToken)
    {
        var pass = ++_passesStarted;
        var result = await reconcile(cancellationToken);
        _passesEnded = pass;
        _passEnded.Raise();
        return _awaitedPass > pass ? result with { Pause = TimeSpan.Zero } : result;
    }
}
