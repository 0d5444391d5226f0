using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Slows a stream that repeats the same few events without a pause, before they displace the journal's history. Lives on the event loop.</summary>
/// <remarks>This happens when a writer can't reach its desired state, because each of its events wakes it again.</remarks>
public sealed class RepeatLimiter(TimeProvider time)
{
    public const int MaxRepeats = 500;

    public static readonly TimeSpan Delay = TimeSpan.FromSeconds(2);

    /// <summary>The longest cycle of events that is recognized.</summary>
    private const int MaxCycle = 16;

    /// <summary>A writer that pauses for this long by itself is not looping.</summary>
    private static readonly TimeSpan s_pause = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<PersistenceId, Burst> _bursts = [];

    /// <summary>The streams that are being slowed.</summary>
    public IReadOnlyList<PersistenceId> LoopingStreams => [.. _bursts.Where(burst => IsLooping(burst.Value)).Select(burst => burst.Key)];

    /// <summary>A warning for the operator about each stream that is being slowed.</summary>
    public IEnumerable<string> Faults => LoopingStreams.Select(stream =>
        $"the stream {stream} keeps repeating its events, so it is slowed to protect the history. "
        + "If fabric events shows no object that keeps changing, report this with a support bundle");

    /// <summary>Call it before computing the stream's next events.</summary>
    /// <remarks>
    /// The delay counts from the last event. Otherwise a reconcile pass that writes nothing would add a second delay, and the loop would seem to have ended.
    /// </remarks>
    public Task WaitAsync(PersistenceId stream, CancellationToken cancellationToken = default) =>
        _bursts.TryGetValue(stream, out var burst) && IsLooping(burst) && Delay - time.GetElapsedTime(burst.LastAt) is { Ticks: > 0 } remaining
            ? Task.Delay(remaining, time, cancellationToken)
            : Task.CompletedTask;

    /// <param name="content">Encodes the event without its sequence number and time. Only called in a long burst.</param>
    public void RecordWrite(PersistenceId stream, Func<byte[]> content)
    {
        if (!_bursts.TryGetValue(stream, out var burst) || !IsActive(burst))
            _bursts[stream] = burst = new Burst();
        burst.LastAt = time.GetTimestamp();
        if (++burst.Events <= MaxCycle)
            return;
        var hash = new HashCode();
        hash.AddBytes(content());
        var digest = hash.ToHashCode();
        if (burst.Recent.Contains(digest))
            (burst.Repeats, burst.NewInARow) = (burst.Repeats + 1, 0);
        // A busy node has real changes between the repeats, which must not hide the loop.
        else if (++burst.NewInARow > MaxCycle)
            burst.Repeats = 0;
        burst.Recent[burst.Events % MaxCycle] = digest;
    }

    private bool IsLooping(Burst burst) => burst.Repeats >= MaxRepeats && IsActive(burst);

    private bool IsActive(Burst burst) => time.GetElapsedTime(burst.LastAt) < (burst.Repeats >= MaxRepeats ? Delay + s_pause : s_pause);

    private sealed class Burst
    {
        public int[] Recent { get; } = new int[MaxCycle];

        public long Events { get; set; }

        public long Repeats { get; set; }

        public long NewInARow { get; set; }

        public long LastAt { get; set; }
    }
}
