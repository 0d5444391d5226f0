using System.Collections.Immutable;
using Microsoft.Extensions.Logging;

namespace Fabric.Actors;

/// <summary>Creates an agent's work queues, and reports on those that run. Lives on the event loop.</summary>
/// <param name="jitter">Returns a new number from 0 to 1 on each call. If null, retries have no jitter.</param>
public sealed class WorkQueues(TimeProvider time, Func<double>? jitter = null)
{
    private readonly SortedDictionary<string, Group> _groups = new(StringComparer.Ordinal);

    public TimeProvider Time => time;

    /// <summary>A queue of items that are processed and retried independently, such as the objects of a kind.</summary>
    /// <param name="log">Gets the failures, if the options have a <see cref="WorkQueueOptions.Problem"/>.</param>
    public WorkQueue<TKey> Create<TKey>(WorkQueueOptions options, ILogger? log = null)
        where TKey : notnull
    {
        if (!_groups.TryGetValue(options.Name, out var group))
            _groups[options.Name] = group = new Group();
        return new WorkQueue<TKey>(options, group, time, jitter ?? (() => 0), log);
    }

    /// <summary>A queue for a reconciler that compares all of its state in each pass.</summary>
    /// <param name="log">Gets the failures, if the options have a <see cref="WorkQueueOptions.Problem"/>.</param>
    public WorkQueue Create(WorkQueueOptions options, ILogger? log = null) => new(Create<bool>(options, log));

    /// <summary>One entry for each name. Counts include the queues that have ended, such as those of an earlier term as the leader.</summary>
    public ImmutableArray<WorkQueueStatus> GetStatus() =>
    [
        .. from entry in _groups
           let running = entry.Value.Running
           let longest = running.MaxBy(queue => queue.LongestWait)
           select new WorkQueueStatus(entry.Key, longest?.Options.Applies, running.Sum(queue => queue.Depth), longest?.LongestWait ?? TimeSpan.Zero,
               longest?.Failure?.Message, entry.Value.Completed, entry.Value.Failures, entry.Value.TotalDelay)
           {
               Problem = longest is { Options.IsProblemInStatus: true } ? longest.Options.Problem : null,
           },
    ];

    /// <summary>The queues of one name, and their counters.</summary>
    internal sealed class Group
    {
        public List<IRunningQueue> Running { get; } = [];

        public long Completed { get; set; }

        public long Failures { get; set; }

        public TimeSpan TotalDelay { get; set; }
    }

    internal interface IRunningQueue
    {
        WorkQueueOptions Options { get; }

        int Depth { get; }

        TimeSpan LongestWait { get; }

        WorkFailure? Failure { get; }
    }
}

/// <summary>The state of the work queues with one name.</summary>
/// <param name="Applies">See <see cref="WorkQueueOptions.Applies"/>.</param>
/// <param name="Depth">The items that wait, are being processed, or back off.</param>
/// <param name="LongestWait">How long ago the oldest of them was added.</param>
/// <param name="Failure">Why an item backs off, or null.</param>
/// <param name="TotalDelay">The sum of the times from adding an item to completing it.</param>
public sealed record WorkQueueStatus(
    string Name, string? Applies, int Depth, TimeSpan LongestWait, string? Failure, long Completed, long Failures, TimeSpan TotalDelay)
{
    /// <summary>Null unless <see cref="WorkQueueOptions.IsProblemInStatus"/>.</summary>
    public string? Problem { get; init; }
}
