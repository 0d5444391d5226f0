// All other code must stay on the loop's thread. This file makes that thread, and awaits its end from other threads.
#pragma warning disable RS0030

using System.Collections.Concurrent;

namespace Fabric.Actors;

/// <summary>One thread that runs everything posted to it, in order. A plain <c>await</c> in posted work resumes on it.</summary>
/// <remarks>
/// All control-plane state lives on one loop, so it needs no locks. The simulation runs the same code on a loop of its own, which chooses the order
/// by a seed. Work that blocks must not be posted here.
/// </remarks>
public sealed class EventLoop : SynchronizationContext, IAsyncDisposable
{
    private readonly BlockingCollection<(SendOrPostCallback Callback, object? State)> _queue = [];
    private readonly Action<Exception> _unhandled;
    private readonly Thread _thread;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <param name="unhandled">Receives an exception that escaped from posted work. That is a bug; the loop continues.</param>
    public EventLoop(string name, Action<Exception> unhandled)
    {
        _unhandled = unhandled;
        _thread = new Thread(Run) { IsBackground = true, Name = name };
        _thread.Start();
    }

    public override void Post(SendOrPostCallback d, object? state)
    {
        try
        {
            _queue.Add((d, state));
        }
        catch (InvalidOperationException)
        {
            // The loop has ended. Work that would have resumed here is dropped, as after a SIGKILL.
        }
    }

    public override void Send(SendOrPostCallback d, object? state) =>
        throw new NotSupportedException("blocking on the event loop would stop it; use Post or RunAsync");

    public override SynchronizationContext CreateCopy() => this;

    private void Run()
    {
        SetSynchronizationContext(this);
        foreach (var (callback, state) in _queue.GetConsumingEnumerable())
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

    /// <summary>Runs what is queued, then ends the thread. Must not be called from the loop itself.</summary>
    public async ValueTask DisposeAsync()
    {
        _queue.CompleteAdding();
        await _ended.Task.ConfigureAwait(false);
    }
}
