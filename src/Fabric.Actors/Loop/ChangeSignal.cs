namespace Fabric.Actors;

/// <summary>Counts changes and wakes everyone who waits for the next one.</summary>
/// <remarks>
/// <para>
/// Take <see cref="Count"/> before reading: a change between the reading and the waiting is then not missed.
/// </para>
/// <para>
/// Waiters await the very task that is completed here. Task.WhenAny and Task.WaitAsync in between would complete on a
/// pool thread, because that task runs its continuations asynchronously, which would break single-threaded simulation tests.
/// </para>
/// </remarks>
public sealed class ChangeSignal
{
    private readonly Lock _gate = new();
    private List<TaskCompletionSource> _waiters = [];
    private long _count, _consumed;

    public long Count
    {
        get
        {
            lock (_gate)
                return _count;
        }
    }

    public void Raise()
    {
        List<TaskCompletionSource> woken;
        lock (_gate)
        {
            _count++;
            if (_waiters.Count == 0)
                return;
            (woken, _waiters) = (_waiters, []);
        }
        foreach (var waiter in woken)
            waiter.TrySetResult();
    }

    /// <summary>Completes once there were more than <paramref name="seen"/> changes.</summary>
    /// <exception cref="OperationCanceledException">Cancelled first.</exception>
    public async Task WaitAsync(long seen, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        // A waiter must not continue inside Raise, because its caller may hold a lock.
        var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (_count != seen)
                return;
            _waiters.Add(waiter);
        }
        using (cancellationToken.UnsafeRegister(_ => CancelWaiter(waiter), null))
            await waiter.Task;
        cancellationToken.ThrowIfCancellationRequested();
    }

    /// <summary>As the other overload. When <paramref name="timeout"/> has passed, the signal is raised, which wakes all waiters.</summary>
    public async Task WaitAsync(long seen, TimeSpan? timeout, TimeProvider time, CancellationToken cancellationToken)
    {
        // Timers count whole milliseconds. Rounded down, one would fire just before its deadline, again and again.
        await using var timer = timeout is { } due
            ? time.CreateTimer(_ => Raise(), null, TimeSpan.FromMilliseconds(Math.Max(1, Math.Ceiling(due.TotalMilliseconds))), Timeout.InfiniteTimeSpan)
            : null;
        await WaitAsync(seen, cancellationToken);
    }

    /// <summary>For a signal with a single waiter: completes once there was a change since this method last returned.</summary>
    public async Task NextAsync(CancellationToken cancellationToken)
    {
        if (Count == _consumed)
            await WaitAsync(_consumed, cancellationToken);
        _consumed = Count;
    }

    /// <summary>As the other overload, but completes after <paramref name="timeout"/> at the latest.</summary>
    public async Task NextAsync(TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
    {
        if (Count == _consumed)
            await WaitAsync(_consumed, timeout, time, cancellationToken);
        _consumed = Count;
    }

    /// <summary>Calls <paramref name="changed"/> now and after each change, until cancelled. Changes in quick succession may count as one.</summary>
    public Task SubscribeAsync(Action changed, CancellationToken cancellationToken) => UntilAsync(() =>
    {
        changed();
        return false;
    }, cancellationToken);

    /// <summary>As the other overload, but with at least <paramref name="minInterval"/> between two calls. A single change is not delayed.</summary>
    public async Task SubscribeAsync(Action changed, TimeSpan minInterval, TimeProvider time, CancellationToken cancellationToken)
    {
        while (true)
        {
            var seen = Count;
            changed();
            await Task.Delay(minInterval, time, cancellationToken);
            await WaitAsync(seen, cancellationToken);
        }
    }

    /// <summary>Completes when <paramref name="condition"/> holds. It is checked now and after each change.</summary>
    public async Task UntilAsync(Func<bool> condition, CancellationToken cancellationToken)
    {
        for (var seen = Count; !condition(); seen = Count)
            await WaitAsync(seen, cancellationToken);
    }

    /// <summary>As the other overload, but completes after <paramref name="timeout"/> at the latest.</summary>
    public async Task UntilAsync(Func<bool> condition, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
    {
        // A flag, not the clock, because a timer may fire a moment early.
        var timedOut = false;
        await using var timer = time.CreateTimer(_ =>
        {
            Volatile.Write(ref timedOut, true);
            Raise();
        }, null, timeout, Timeout.InfiniteTimeSpan);
        await UntilAsync(() => condition() || Volatile.Read(ref timedOut), cancellationToken);
    }

    private void CancelWaiter(TaskCompletionSource waiter)
    {
        lock (_gate)
            _waiters.Remove(waiter);
        waiter.TrySetResult();
    }
}
