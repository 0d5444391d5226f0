using Fabric.Actors;

namespace Fabric.Remoting;

/// <summary>The thread that runs Akka's own actors and timers of a <see cref="ClusterSystem"/>.</summary>
/// <remarks>On the thread pool, each step of a heartbeat woke another thread, which was the largest cost of an idle agent.</remarks>
internal sealed class ClusterThread : SynchronizationContext, IAsyncDisposable
{
    private readonly EventLoop _loop;
    private volatile bool _runsActors;

    public ClusterThread(Action<Exception> unhandled, TimeSpan timerResolution)
    {
        _loop = new EventLoop("akka cluster", unhandled, timerResolution);
        // An await in an actor must resume through its mailbox, and would prefer a synchronization context.
        _loop.Post(static _ => SetSynchronizationContext(null), null);
        Time = new LoopTime(_loop);
    }

    /// <summary>The system's clock, with timers on this thread.</summary>
    public TimeProvider Time { get; }

    /// <summary>Moves the actors here from the thread pool. While a system starts, some of them block until others have run.</summary>
    public void OnSystemStarted() => _runsActors = true;

    public override void Post(SendOrPostCallback d, object? state)
    {
        if (_runsActors)
            _loop.Post(d, state);
        else
            ThreadPool.UnsafeQueueUserWorkItem(static work => work.Callback(work.State), (Callback: d, State: state), preferLocal: false);
    }

    /// <summary>Ends the timers. Actors that are still stopping do so on the thread pool.</summary>
    public ValueTask DisposeAsync()
    {
        _runsActors = false;
        return _loop.DisposeAsync();
    }

    private sealed class LoopTime(EventLoop loop) : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            loop.CreateTimer(callback, state, dueTime, period);
    }
}
