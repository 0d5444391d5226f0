// All other code must stay on the loop's thread. This file makes that thread, and awaits its end from other threads.
#pragma warning disable RS0030

namespace Fabric.Actors;

/// <summary>One thread that runs everything posted to it, in order. A plain <c>await</c> in posted work resumes on it.</summary>
/// <remarks>
/// All control-plane state lives on one loop, so it needs no locks. The simulation runs the same code on a loop of its own, which chooses the order
/// by a seed. Work that blocks must not be posted here.
/// </remarks>
public sealed class EventLoop : SynchronizationContext, IAsyncDisposable
{
    // Also the monitor that the thread waits on. BlockingCollection would spin before each wait, a fifth of an idle agent's processor time.
    private readonly Queue<(SendOrPostCallback Callback, object? State)> _queue = [];
    private readonly LoopTimers _timers;
    private readonly Action<Exception> _unhandled;
    private readonly Thread _thread;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _isEnding;

    /// <param name="unhandled">Receives an exception that escaped from posted work. That is a bug; the loop continues.</param>
    /// <param name="timerResolution">Timers fire at multiples of it, so that many need few wake-ups. Zero: when they are due.</param>
    public EventLoop(string name, Action<Exception> unhandled, TimeSpan timerResolution = default)
    {
        (_unhandled, _timers) = (unhandled, new LoopTimers(_queue, timerResolution));
        _thread = new Thread(Run) { IsBackground = true, Name = name };
        _thread.Start();
    }

    /// <summary>The system's clock. A timer that is created on an event loop is one of that loop, as by <see cref="CreateTimer"/>.</summary>
    public static TimeProvider SystemTime { get; } = new LoopTime();

    /// <summary>A timer whose callback runs on this loop, after the work that was posted before it was due. It ends with the loop.</summary>
    public ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) => _timers.Create(callback, state, dueTime, period);

    public override void Post(SendOrPostCallback d, object? state)
    {
        lock (_queue)
        {
            // Work that would have resumed here is dropped, as after a SIGKILL.
            if (_isEnding)
                return;
            _queue.Enqueue((d, state));
            Monitor.Pulse(_queue);
        }
    }

    public override void Send(SendOrPostCallback d, object? state) =>
        throw new NotSupportedException("blocking on the event loop would stop it; use Post or RunAsync");

    public override SynchronizationContext CreateCopy() => this;

    private void Run()
    {
        SetSynchronizationContext(this);
        while (Take() is var (callback, state))
        {
            try
            {
                callback(state);
            }
            catch (Exception e)
            {
                _unhandled(e);
            }
        }
        _ended.SetResult();
    }

    /// <returns>Null when the loop ends.</returns>
    private (SendOrPostCallback Callback, object? State)? Take()
    {
        lock (_queue)
        {
            while (!_isEnding && _timers.EnqueueDue() is var millisecondsToNext && _queue.Count == 0)
                Monitor.Wait(_queue, millisecondsToNext);
            return _queue.TryDequeue(out var work) ? work : null;
        }
    }

    /// <summary>Runs what is queued, then ends the thread. Must not be called from the loop itself.</summary>
    public async ValueTask DisposeAsync()
    {
        lock (_queue)
        {
            _isEnding = true;
            Monitor.Pulse(_queue);
        }
        await _ended.Task.ConfigureAwait(false);
    }

    private sealed class LoopTime : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            Current is EventLoop loop ? loop.CreateTimer(callback, state, dueTime, period) : System.CreateTimer(callback, state, dueTime, period);
    }
}
