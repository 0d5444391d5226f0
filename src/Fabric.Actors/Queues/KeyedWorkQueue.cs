using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Actors;

/// <summary>Processes the keys that are added, oldest first, and retries failures with exponential backoff and jitter.</summary>
/// <remarks>
/// As in client-go's workqueue, a key waits only once however often it is added, and is never processed twice at a time. A key that is added while it is
/// processed is processed again afterwards. So the handler must read the current state. Unlike there, adding a key does not shorten its backoff: a
/// reconciler is often woken by the effects of its own failure. Lives on the event loop.
/// </remarks>
public sealed class WorkQueue<TKey> : WorkQueues.IRunningQueue
    where TKey : notnull
{
    /// <summary>Jitter lengthens a delay by up to this share, so that nodes that failed together don't retry together.</summary>
    private const double MaxJitter = 0.25;

    /// <summary>A longer Retry-After is shortened, so that one wrong header can't stop a reconciler for good.</summary>
    private static readonly TimeSpan s_maxRetryAfter = TimeSpan.FromMinutes(5);

    private readonly WorkQueueOptions _options;
    private readonly WorkQueues.Group _group;
    private readonly TimeProvider _time;
    private readonly Func<double> _jitter;
    private readonly ILogger? _log;
    private readonly Backoff _backoff;
    private readonly long _createdAt;
    private readonly Dictionary<TKey, Item> _items = [];
    private readonly Queue<Item> _ready = [];
    private readonly SortedSet<Item> _delayed = new(Comparer<Item>.Create((a, b) => (a.DueAt, a.Number).CompareTo((b.DueAt, b.Number))));
    private readonly Dictionary<string, (WorkFailure First, int Items)> _failuresByCause = new(StringComparer.Ordinal);
    private readonly ChangeSignal _changed = new();
    private long _itemsCreated;

    /// <summary>The consecutive failures that affected all items. No item is started before <see cref="_pausedUntil"/>.</summary>
    private int _sharedFailures;
    private TimeSpan _pausedUntil;
    private int _activeItems;

    internal WorkQueue(WorkQueueOptions options, WorkQueues.Group group, TimeProvider time, Func<double> jitter, ILogger? log)
    {
        (_options, _group, _time, _jitter, _log) = (options, group, time, jitter, log);
        _backoff = new Backoff(options.MinBackoff, options.MaxBackoff);
        _createdAt = time.GetTimestamp();
    }

    private enum Stage
    {
        Idle,
        Delayed,
        Ready,
        Active,
    }

    /// <summary>Why an item backs off, or null.</summary>
    public WorkFailure? Failure => _failuresByCause.Count == 0 ? null : _failuresByCause.Values.First().First;

    /// <summary>The items that wait, are being processed, or back off. Those that are only due later don't count.</summary>
    public int Depth => _items.Values.Count(item => item.WaitingSince is not null);

    WorkQueueOptions WorkQueues.IRunningQueue.Options => _options;

    TimeSpan WorkQueues.IRunningQueue.LongestWait => Now - _items.Values.Min(item => item.WaitingSince) ?? TimeSpan.Zero;

    private TimeSpan Now => _time.GetElapsedTime(_createdAt);

    public void Add(TKey key)
    {
        var item = ItemOf(key);
        item.WaitingSince ??= Now;
        if (item.Stage == Stage.Active)
            item.AddedAgainAt ??= Now;
        else if (item.Stage != Stage.Ready && item.Failure is null)
            MakeReady(item);
    }

    /// <summary>Adds the key after a delay, unless it is processed earlier.</summary>
    public void AddAfter(TKey key, TimeSpan delay)
    {
        var (item, dueAt) = (ItemOf(key), Now + delay);
        if (item.Stage == Stage.Active)
            item.DueAgainAt = Earlier(item.DueAgainAt, dueAt);
        else if (item.Stage == Stage.Idle || item is { Stage: Stage.Delayed, Failure: null } && dueAt < item.DueAt)
            MakeDelayed(item, dueAt);
    }

    /// <summary>Adds the work, and ends its backoff, because what made it fail has changed. A server's Retry-After still applies.</summary>
    public void Retry(TKey key)
    {
        Add(key);
        var item = _items[key];
        if (item.Stage == Stage.Active)
            item.SkipsBackoff = true;
        else if (item is { Stage: Stage.Delayed, Failure.RetryAfter: null })
            MakeReady(item);
    }

    /// <summary>Processes the keys until cancelled. An exception of <paramref name="process"/> is a bug, and ends the queue.</summary>
    public async Task RunAsync(Func<TKey, CancellationToken, ValueTask<WorkResult>> process, CancellationToken cancellationToken)
    {
        // The time before the start is no delay of this queue.
        foreach (var item in _items.Values.Where(item => item.WaitingSince is not null))
            item.WaitingSince = Now;
        _group.Running.Add(this);
        try
        {
            await TaskGroup.RunAsync(token => [.. Enumerable.Range(0, _options.Workers).Select(_ => WorkAsync(process, token))], cancellationToken);
        }
        finally
        {
            _group.Running.Remove(this);
        }
    }

    /// <summary>Ends a <see cref="WorkResult.Pause"/>, but no backoff.</summary>
    internal void EndPause()
    {
        if (_sharedFailures > 0)
            return;
        _pausedUntil = TimeSpan.Zero;
        _changed.Raise();
    }

    private static TimeSpan? Earlier(TimeSpan? a, TimeSpan? b) => a is null || b < a ? b : a;

    private async Task WorkAsync(Func<TKey, CancellationToken, ValueTask<WorkResult>> process, CancellationToken cancellationToken)
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (TakeNext(out var wait) is not { } item)
            {
                await _changed.WaitAsync(_changed.Count, wait, _time, cancellationToken);
                continue;
            }
            var result = WorkResult.ContinueAfter(TimeSpan.Zero);
            try
            {
                result = await process(item.Key, cancellationToken);
            }
            finally
            {
                // After a cancellation the item stays queued for the next run.
                Finish(item, result);
            }
            // Let the loop's other work run between two passes, also if they complete synchronously.
            if (item.Stage == Stage.Ready || result.Delay <= TimeSpan.Zero)
                await Task.Yield();
        }
    }

    /// <param name="wait">If no item can start: the time until one can; null if that needs a change.</param>
    private Item? TakeNext(out TimeSpan? wait)
    {
        var now = Now;
        while (_delayed.Min is { } due && due.DueAt <= now)
        {
            due.WaitingSince ??= due.DueAt;
            MakeReady(due);
        }
        wait = _pausedUntil > now ? _pausedUntil - now : _delayed.Min?.DueAt - now;
        // After a failure that affects all items, one item at a time finds out whether it is over.
        if (_pausedUntil > now || _sharedFailures > 0 && _activeItems > 0 || !_ready.TryDequeue(out var item))
            return null;
        (item.Stage, item.AddedAgainAt, item.DueAgainAt, item.SkipsBackoff) = (Stage.Active, null, null, false);
        _activeItems++;
        return item;
    }

    private void Finish(Item item, WorkResult result)
    {
        _activeItems--;
        SetFailure(item, result.Failure);
        if (result.Failure is { } failure)
            BackOff(item, failure);
        else
            Complete(item, result);
        if (result.Pause > TimeSpan.Zero && Now + result.Pause > _pausedUntil)
            _pausedUntil = Now + result.Pause;
    }

    private void Complete(Item item, WorkResult result)
    {
        item.Failures = 0;
        if (_sharedFailures > 0 && _pausedUntil <= Now)
        {
            _sharedFailures = 0;
            _changed.Raise();
        }
        if (!result.IsUnfinished)
        {
            _group.Completed++;
            _group.TotalDelay += Now - item.WaitingSince!.Value;
            item.WaitingSince = item.AddedAgainAt;
        }
        if (item.AddedAgainAt is not null)
            MakeReady(item);
        else if (Earlier(item.DueAgainAt, Now + result.Delay) is { } dueAt)
            MakeDelayed(item, dueAt);
        else
            _items.Remove(item.Key);
    }

    private void BackOff(Item item, WorkFailure failure)
    {
        _group.Failures++;
        var requested = failure.RetryAfter > s_maxRetryAfter ? s_maxRetryAfter : failure.RetryAfter;
        if (!failure.AffectsAllItems)
        {
            var delay = requested ?? (item.SkipsBackoff ? TimeSpan.Zero : _backoff.Delay(++item.Failures));
            MakeDelayed(item, Now + WithJitter(delay));
            return;
        }
        // Items that were in progress together count as one failure.
        if (_pausedUntil <= Now || Now + requested > _pausedUntil)
            _pausedUntil = Now + WithJitter(requested ?? _backoff.Delay(++_sharedFailures));
        _sharedFailures = Math.Max(1, _sharedFailures);
        // The item goes to the end, so that it can't block the others if the failure is its own after all.
        MakeReady(item);
    }

    private TimeSpan WithJitter(TimeSpan delay) => delay * (1 + MaxJitter * _jitter());

    /// <summary>Logs a failure unless an item has the same cause already.</summary>
    private void SetFailure(Item item, WorkFailure? failure)
    {
        if (failure is not null)
        {
            var (first, items) = _failuresByCause.GetValueOrDefault(failure.Cause, (failure, 0));
            _failuresByCause[failure.Cause] = (first, items + 1);
            if (items == 0 && _options.Problem is { } problem)
                _log?.LogWarning("{Problem}: {Reason}", problem, failure.Message);
        }
        if (item.Failure is { Cause: var previous } && _failuresByCause.Remove(previous, out var entry) && entry.Items > 1)
            _failuresByCause[previous] = (entry.First, entry.Items - 1);
        item.Failure = failure;
    }

    private Item ItemOf(TKey key) => _items.TryGetValue(key, out var item) ? item : _items[key] = new Item(key, ++_itemsCreated);

    private void MakeReady(Item item)
    {
        if (item.Stage == Stage.Delayed)
            _delayed.Remove(item);
        item.Stage = Stage.Ready;
        _ready.Enqueue(item);
        _changed.Raise();
    }

    private void MakeDelayed(Item item, TimeSpan dueAt)
    {
        if (item.Stage == Stage.Delayed)
            _delayed.Remove(item);
        (item.Stage, item.DueAt) = (Stage.Delayed, dueAt);
        _delayed.Add(item);
        _changed.Raise();
    }

    /// <remarks>Its times are measured from the queue's creation.</remarks>
    /// <param name="number">Orders items that are due at the same time.</param>
    private sealed class Item(TKey key, long number)
    {
        public TKey Key => key;

        public long Number => number;

        public Stage Stage { get; set; }

        public TimeSpan DueAt { get; set; }

        /// <summary>When the oldest request that is not completed was made; null if the item is only due later.</summary>
        public TimeSpan? WaitingSince { get; set; }

        public int Failures { get; set; }

        public WorkFailure? Failure { get; set; }

        // Requests that arrived while the item was being processed.
        public TimeSpan? AddedAgainAt { get; set; }

        public TimeSpan? DueAgainAt { get; set; }

        public bool SkipsBackoff { get; set; }
    }
}
