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
    private readonly Action<Exception> _unhandled;
    private readonly Thread _thread;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _isEnding;

    /// <param name="unhandled">Receives an exception that escaped from posted work. That is a bug; the loop continues.</param>
    public EventLoop(string name, Action<Exception> unhandled)
    {
        _unhandled = unhandled;
        _thread = new Thread(Run) { IsBackground = true, Name = name };
        _thread.Start();
    }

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
            while (_queue.Count == 0 && !_isEnding)
                Monitor.Wait(_queue);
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
}
