using Fabric.Actors;

namespace Fabric.Cluster;

/// <summary>Runs a cluster store's calls on one event loop, applies their timeouts, and cancels them when the store is closed.</summary>
/// <param name="store">The store's name, for error messages.</param>
/// <param name="loop">Null creates a dedicated event loop.</param>
/// <param name="onUnhandled">Receives the unhandled exceptions of the dedicated loop.</param>
/// <param name="explain">Returns a message for operators, or null if the exception is not a store failure.</param>
internal sealed class StoreLoop(
    string store, TimeProvider time, SynchronizationContext? loop, Action<JournalException> onUnhandled, Func<Exception, string?> explain)
{
    private readonly Lock _gate = new();
    private readonly SynchronizationContext _loop =
        loop ?? new EventLoop(store, e => onUnhandled(new JournalException("watch", e.Message, isTransient: true, e)));
    private readonly CancellationTokenSource _lifetime = new();
    private readonly ChangeSignal _callEnded = new();
    private int _calls;
    private bool _isClosed;

    /// <summary>Cancelled when the store is closed.</summary>
    public CancellationToken Lifetime => _lifetime.Token;

    private bool IsOnLoop => SynchronizationContext.Current == _loop;

    public void Post(Action work) => _loop.Post(static w => ((Action)w!)(), work);

    /// <summary>Starts a task that runs until <see cref="Lifetime"/> is cancelled.</summary>
    public Task Start(Func<CancellationToken, Task> work) => RunOnLoop(async () =>
    {
        await work(_lifetime.Token);
        return true;
    });

    /// <summary>Runs a call on the loop. Closing the store cancels it.</summary>
    /// <param name="deadline">Null for no timeout.</param>
    public async Task<T> RunAsync<T>(Func<CancellationToken, Task<T>> work, TimeSpan? deadline, CancellationToken cancellationToken)
    {
        Task<T>? posted = null;
        // Posting happens under the lock, because a loop that has ended would never do the work. If this runs on the loop, it has not ended.
        lock (_gate)
        {
            if (_isClosed)
                throw Closed();
            if (!IsOnLoop)
                posted = RunOnLoop(() => RunTrackedAsync(work, deadline, cancellationToken));
        }
        return await (posted ?? RunTrackedAsync(work, deadline, cancellationToken));
    }

    /// <summary>Runs a read or an idempotent write, and translates store failures.</summary>
    /// <exception cref="JournalException">
    /// The store failed. Even a rejection is transient, because an operator can grant a role or raise a quota while the agent runs.
    /// </exception>
    public Task<T> TryAsync<T>(
        string operation, Func<CancellationToken, Task<T>> work, TimeSpan? deadline, CancellationToken cancellationToken) => RunAsync(async token =>
        {
            try
            {
                return await work(token);
            }
            catch (Exception e) when (explain(e) is { } reason)
            {
                throw new JournalException(operation, reason, isTransient: true, e);
            }
        }, deadline, cancellationToken);

    /// <summary>Starts a background call that is not awaited. Closing the store cancels it.</summary>
    public void RunInBackground(Func<CancellationToken, Task> work, TimeSpan deadline) => _ = RunInBackgroundAsync(work, deadline);

    /// <param name="failWatches">Fails all open watches with the given exception.</param>
    /// <param name="watching">Completes once all watches have ended.</param>
    /// <returns>False if the store was closed before.</returns>
    public async Task<bool> CloseAsync(Action<JournalException> failWatches, Func<Task> watching)
    {
        lock (_gate)
        {
            if (_isClosed)
                return false;
            _isClosed = true;
        }
        await RunOnLoop(async () =>
        {
            failWatches(Closed());
            _lifetime.Cancel();
            await watching();
            await _callEnded.UntilAsync(() => _calls == 0, CancellationToken.None);
            return true;
        });
        _lifetime.Dispose();
        return true;
    }

    /// <summary>Stops the dedicated loop, if there is one. It must no longer be in use.</summary>
    public async ValueTask StopLoopAsync()
    {
        if (loop is null)
            await ((EventLoop)_loop).DisposeAsync();
    }

    private async Task RunInBackgroundAsync(Func<CancellationToken, Task> work, TimeSpan deadline)
    {
        try
        {
            await RunTrackedAsync(async token =>
            {
                await work(token);
                return true;
            }, deadline, CancellationToken.None);
        }
        catch (JournalException)
        {
            // The call timed out, or the store was closed. The caller detects unfinished work later.
            return;
        }
    }

    private Task<T> RunOnLoop<T>(Func<Task<T>> work) => IsOnLoop ? work() : _loop.RunAsync(work);

    private async Task<T> RunTrackedAsync<T>(Func<CancellationToken, Task<T>> work, TimeSpan? deadline, CancellationToken cancellationToken)
    {
        _calls++;
        using var timeout = new CancellationTokenSource(deadline ?? Timeout.InfiniteTimeSpan, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(_lifetime.Token, timeout.Token, cancellationToken);
        try
        {
            return await work(linked.Token);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException(cancellationToken);
        }
        catch (OperationCanceledException) when (_lifetime.IsCancellationRequested)
        {
            throw Closed();
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            throw new JournalException(store, $"no answer within {deadline?.TotalSeconds} s", isTransient: true);
        }
        finally
        {
            _calls--;
            _callEnded.Raise();
        }
    }

    private JournalException Closed() => new(store, "the store has been closed", isTransient: false);
}
