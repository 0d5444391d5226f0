namespace Fabric.Actors;

/// <summary>Wakes one waiter on the event loop; any number of calls before it wakes count as one.</summary>
/// <remarks>Lives on the event loop; only a cancellation may come from elsewhere.</remarks>
public sealed class AsyncSignal
{
    private readonly SynchronizationContext _loop = SynchronizationContext.Current
        ?? throw new InvalidOperationException("a signal must be created on the event loop that it wakes");

    private TaskCompletionSource? _waiter;
    private bool _set;

    public void Set()
    {
        _set = true;
        Wake();
    }

    /// <summary>Completes when <see cref="Set"/> was called since the last wait.</summary>
    public Task WaitAsync(CancellationToken cancellationToken) => WaitAsync(static () => false, cancellationToken);

    /// <summary>As the other overload, but returns after <paramref name="timeout"/> at the latest.</summary>
    public async Task WaitAsync(TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
    {
        // A caller that was preempted may pass a negative timeout.
        using var timer = new CancellationTokenSource(timeout > TimeSpan.Zero ? timeout : TimeSpan.Zero, time);
        // Most of an idle agent's waits time out, so that throws no exception.
        using (timer.Token.Register(static self => ((AsyncSignal)self!).OnCancelled(), this))
            await WaitAsync(() => timer.IsCancellationRequested, cancellationToken);
    }

    private async Task WaitAsync(Func<bool> hasTimedOut, CancellationToken cancellationToken)
    {
        while (!_set)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (hasTimedOut())
                return;
            _waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            using (cancellationToken.Register(static self => ((AsyncSignal)self!).OnCancelled(), this))
                await _waiter.Task;
        }
        _set = false;
    }

    private void OnCancelled() => _loop.Post(static self => ((AsyncSignal)self!).Wake(), this);

    private void Wake()
    {
        var waiter = _waiter;
        _waiter = null;
        waiter?.TrySetResult();
    }
}

/// <summary>Waits that can be cancelled, and complete on the event loop.</summary>
/// <remarks>
/// <c>Task.WaitAsync</c> completes on the thread pool if its task runs continuations asynchronously, which would make simulations nondeterministic.
/// </remarks>
public static class LoopWait
{
    /// <summary>Waits for the source. Cancelling <paramref name="cancellationToken"/> cancels the source too.</summary>
    public static async Task<T> OrCancelledAsync<T>(this TaskCompletionSource<T> source, CancellationToken cancellationToken)
    {
        using (cancellationToken.Register(static s => ((TaskCompletionSource<T>)s!).TrySetCanceled(), source))
            return await source.Task;
    }

    /// <summary>Waits for the source. Cancelling <paramref name="cancellationToken"/> cancels the source too.</summary>
    public static async Task OrCancelledAsync(this TaskCompletionSource source, CancellationToken cancellationToken)
    {
        using (cancellationToken.Register(static s => ((TaskCompletionSource)s!).TrySetCanceled(), source))
            await source.Task;
    }
}
