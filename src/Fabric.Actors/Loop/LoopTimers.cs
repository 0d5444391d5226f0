// These are the real timers behind a TimeProvider, so they read the system's clock.
#pragma warning disable RS0030

using System.Diagnostics;

namespace Fabric.Actors;

/// <summary>The timers of an <see cref="EventLoop"/>. Any thread may use them.</summary>
/// <remarks>A timer of .NET reaches a loop through the timer thread and the thread pool. That costs an idle agent more than its work.</remarks>
/// <param name="queue">The loop's work, and the monitor that guards it and the timers.</param>
internal sealed class LoopTimers(Queue<(SendOrPostCallback Callback, object? State)> queue, TimeSpan resolution)
{
    private readonly long _createdAt = Stopwatch.GetTimestamp();
    private readonly SortedSet<Timer> _pending = new(Comparer<Timer>.Create((a, b) => (a.DueAt, a.Setting).CompareTo((b.DueAt, b.Setting))));
    private long _settings;

    private TimeSpan Now => Stopwatch.GetElapsedTime(_createdAt);

    public ITimer Create(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Timer(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Queues the callbacks that are due. The caller holds the monitor.</summary>
    /// <returns>The milliseconds until the next one is due, or <see cref="Timeout.Infinite"/>.</returns>
    public int EnqueueDue()
    {
        while (_pending.Min is { } next)
        {
            if (next.DueAt - Now is { Ticks: > 0 } remaining)
                return (int)Math.Min(int.MaxValue, Math.Ceiling(remaining.TotalMilliseconds));
            _pending.Remove(next);
            var setting = next.Setting;
            queue.Enqueue((_ => Fire(next, setting), null));
        }
        return Timeout.Infinite;
    }

    private void Fire(Timer timer, long setting)
    {
        lock (queue)
        {
            // It was changed or disposed while the callback was queued.
            if (timer.Setting != setting)
                return;
            // A loop that was busy does not make up for the periods that it has missed.
            if (timer.Period > TimeSpan.Zero)
                Schedule(timer, timer.DueAt + timer.Period > Now + timer.Period / 2 ? timer.DueAt + timer.Period : Now + timer.Period);
        }
        timer.Callback();
    }

    /// <returns>False if the timer is disposed.</returns>
    private bool Set(Timer timer, TimeSpan dueTime, TimeSpan period, bool isDisposing = false)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(dueTime, Timeout.InfiniteTimeSpan);
        ArgumentOutOfRangeException.ThrowIfLessThan(period, Timeout.InfiniteTimeSpan);
        lock (queue)
        {
            if (timer.IsDisposed)
                return false;
            _pending.Remove(timer);
            (timer.Period, timer.Setting, timer.IsDisposed) = (period, ++_settings, isDisposing);
            if (dueTime != Timeout.InfiniteTimeSpan)
                Schedule(timer, Now + dueTime);
            return true;
        }
    }

    private void Schedule(Timer timer, TimeSpan dueAt)
    {
        var step = Math.Max(1, resolution.Ticks);
        timer.DueAt = TimeSpan.FromTicks((dueAt.Ticks + step - 1) / step * step);
        _pending.Add(timer);
        if (_pending.Min == timer)
            Monitor.Pulse(queue);
    }

    private sealed class Timer(LoopTimers timers, Action callback) : ITimer
    {
        public Action Callback => callback;

        public TimeSpan DueAt { get; set; }

        public TimeSpan Period { get; set; }

        /// <summary>Numbers the last change. It orders timers that are due at the same time.</summary>
        public long Setting { get; set; }

        public bool IsDisposed { get; set; }

        public bool Change(TimeSpan dueTime, TimeSpan period) => timers.Set(this, dueTime, period);

        public void Dispose() => timers.Set(this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan, isDisposing: true);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
