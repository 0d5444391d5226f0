using Akka.Actor;

namespace Fabric.Actors;

/// <summary>Times out overdue asks, with one timer for all of them.</summary>
/// <remarks>A timer for each ask would triple the ask's allocations. Use it on the loop's thread only.</remarks>
internal sealed class AskDeadlines : IDisposable
{
    private readonly PriorityQueue<(AskSenderRef Sender, string Target), long> _queue = new();
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private readonly SynchronizationContext _loop;
    private long _armedFor = long.MaxValue;

    public AskDeadlines(TimeProvider time, SynchronizationContext loop)
    {
        _time = time;
        _loop = loop;
        _timer = time.CreateTimer(static self => ((AskDeadlines)self!).OnTimer(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public void Add(AskSenderRef sender, TimeSpan deadline, string target)
    {
        // Most asks are answered long before their deadline, and must not stay in memory until then.
        while (_queue.TryPeek(out var first, out _) && first.Sender.IsDone)
            _queue.Dequeue();
        var due = _time.GetTimestamp() + (long)(deadline.TotalSeconds * _time.TimestampFrequency);
        _queue.Enqueue((sender, target), due);
        if (due < _armedFor)
            Arm(due);
    }

    private void Arm(long due)
    {
        _armedFor = due;
        var wait = _time.GetElapsedTime(_time.GetTimestamp(), due);
        // Rounded up: a timer that fires a tick early would have to be rearmed.
        _timer.Change(wait < TimeSpan.Zero ? TimeSpan.Zero : wait + TimeSpan.FromMilliseconds(1), Timeout.InfiniteTimeSpan);
    }

    private void OnTimer() => _loop.Post(static self => ((AskDeadlines)self!).ExpireDue(), this);

    private void ExpireDue()
    {
        _armedFor = long.MaxValue;
        var now = _time.GetTimestamp();
        while (_queue.TryPeek(out var entry, out var due) && (due <= now || entry.Sender.IsDone))
        {
            _queue.Dequeue();
            entry.Sender.Tell(new AskResult.Unavailable($"no answer from {entry.Target} within its deadline"));
        }
        if (_queue.TryPeek(out _, out var next))
            Arm(next);
    }

    /// <summary>Ends every ask, because the entities that would have answered are gone.</summary>
    public void Dispose()
    {
        _timer.Dispose();
        while (_queue.TryDequeue(out var entry, out _))
            entry.Sender.Tell(new AskResult.Unavailable($"{entry.Target} was stopped"));
    }
}
