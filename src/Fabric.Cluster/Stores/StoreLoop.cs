using Fabric.Actors;

namespace Fabric.Cluster;

/// <summary>Runs a cluster store's calls on one loop. It counts them, limits their time, and ends them when the store is closed.</summary>
/// <param name="store">Its name in messages.</param>
/// <param name="loop">Null: a loop of the store's own.</param>
/// <param name="escaped">Receives what nothing on the store's own loop has caught.</param>
/// <param name="explain">Explains a failure of the store to an operator; null if the exception is none.</param>
internal sealed class StoreLoop(
    string store, TimeProvider time, SynchronizationContext? loop, Action<JournalException> escaped, Func<Exception, string?> explain)
{
    private readonly Lock _gate = new();
    private readonly SynchronizationContext _loop =
        loop ?? new EventLoop(store, e => escaped(new JournalException("watch", e.Message, isTransient: true, e)));
    private readonly CancellationTokenSource _life = new();
    private readonly ChangeSignal _callEnded = new();
    private int _calls;
    private bool _isClosed;

    /// <summary>Cancelled when the store is closed.</summary>
    public CancellationToken Life => _life.Token;

    private bool IsOnLoop => SynchronizationContext.Current == _loop;

    public void Post(Action work) => _loop.Post(static w => ((Action)w!)(), work);

    /// <summary>Starts work that goes on until <see cref="Life"/> ends.</summary>
    public Task Start(Func<CancellationToken, Task> work) => OnLoop(async () =>
    {
        await work(_life.Token);
        return true;
    });

    /// <summary>Does work on the loop; cancelled also when the store is closed.</summary>
    /// <param name="deadline">Null: it may take for ever.</param>
    public async Task<T> RunAsync<T>(Func<CancellationToken, Task<T>> work, TimeSpan? deadline, CancellationToken cancellationToken)
    {
        Task<T>? posted = null;
        // Posting happens under the lock, because a loop that has ended would never do the work. If this runs on the loop, it has not ended.
        lock (_gate)
        {
            if (_isClosed)
                throw Closed();
            if (!IsOnLoop)
                posted = OnLoop(() => CountedAsync(work, deadline, cancellationToken));
        }
        return await (posted ?? CountedAsync(work, deadline, cancellationToken));
    }

    /// <summary>Does work that reads, or that may be repeated. If the store fails, the caller gets an exception.</summary>
    /// <exception cref="JournalException">
    /// The store failed. It is transient also for a refusal: an operator grants a role or enlarges a quota while the agent runs.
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

    /// <summary>Does work that nobody waits for; closing the store ends it.</summary>
    public void Begin(Func<CancellationToken, Task> work, TimeSpan deadline) => _ = BeganAsync(work, deadline);

    /// <param name="failWatches">Gives the failure to those who wait for changes.</param>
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
        await OnLoop(async () =>
        {
            failWatches(Closed());
            _life.Cancel();
            await watching();
            await _callEnded.UntilAsync(() => _calls == 0, CancellationToken.None);
            return true;
        });
        _life.Dispose();
        return true;
    }

    /// <summary>Ends the loop if it is the store's own; nothing may use it any more.</summary>
    public async ValueTask EndAsync()
    {
        if (loop is null)
            await ((EventLoop)_loop).DisposeAsync();
    }

    private async Task BeganAsync(Func<CancellationToken, Task> work, TimeSpan deadline)
    {
        try
        {
            await CountedAsync(async token =>
            {
                await work(token);
                return true;
            }, deadline, CancellationToken.None);
        }
        catch (JournalException)
        {
            // The work took too long, or the store was closed. Whoever began it finds out later what was not done.
            return;
        }
    }

    private Task<T> OnLoop<T>(Func<Task<T>> work) => IsOnLoop ? work() : _loop.RunAsync(work);

    private async Task<T> CountedAsync<T>(Func<CancellationToken, Task<T>> work, TimeSpan? deadline, CancellationToken cancellationToken)
    {
        _calls++;
        using var late = new CancellationTokenSource(deadline ?? Timeout.InfiniteTimeSpan, time);
        using var any = CancellationTokenSource.CreateLinkedTokenSource(_life.Token, late.Token, cancellationToken);
        try
        {
            return await work(any.Token);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException(cancellationToken);
        }
        catch (OperationCanceledException) when (_life.IsCancellationRequested)
        {
            throw Closed();
        }
        catch (OperationCanceledException) when (late.IsCancellationRequested)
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
