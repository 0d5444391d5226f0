using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Entities;

namespace Fabric.History;

/// <summary>
/// A node's state without its flows, address pools and port numbers: pods with their addresses, policies, tunnels and networks. It reads only the events that
/// a moment needs and caches them, so it suits repeated queries about all nodes of a cluster.
/// </summary>
/// <remarks>Thread-safe.</remarks>
public sealed class NodeTopology
{
    private readonly NodeHistory _history;
    private readonly SharedDecoder _decoder;
    private readonly ImmutableArray<SnapshotInterval> _intervals;

    private NodeTopology(NodeHistory history, SharedDecoder decoder, ImmutableArray<SnapshotInterval> intervals)
    {
        (_history, _decoder, _intervals) = (history, decoder, intervals);
        Seconds = [.. intervals.SelectMany(interval => interval.Seconds).OrderBy(second => second.End)];
    }

    /// <summary>The seconds with events, oldest first. One second may have several entries.</summary>
    public ImmutableArray<JournalSecond> Seconds { get; }

    /// <summary>Indexes a journal in one pass over its events' headers.</summary>
    /// <param name="previous">A previous index of the same journal. Only the events since its last snapshot are scanned again.</param>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public static async Task<NodeTopology> ReadAsync(NodeHistory history, SharedDecoder decoder, NodeTopology? previous, CancellationToken cancellationToken)
    {
        var (last, previousScan) = (history.Extent.LastOrdering, previous?._intervals[^1]);
        var intervals = previous?._intervals[..^1].ToList() ?? [];
        for (long? next = previousScan?.Start ?? 0; next is { } start; previousScan = null)
        {
            next = await history.FindSnapshotAsync(start + 1, cancellationToken) is { } snapshot && snapshot <= last ? snapshot : null;
            intervals.Add(await SnapshotInterval.ScanAsync(history, decoder, start, next ?? last, previousScan, cancellationToken));
        }
        return new NodeTopology(history, decoder, [.. intervals]);
    }

    /// <param name="through">The ordering (journal position) of the last event to include.</param>
    /// <returns>Null if the journal's retention has dropped events that it needs.</returns>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public async Task<NodeState?> StateAtAsync(long through, CancellationToken cancellationToken) =>
        _intervals.Last(interval => interval.Start <= through) is var found && found.Start >= _history.Extent.DroppedThrough
            ? await found.StateAtAsync(_history, _decoder, through, cancellationToken)
            : null;
}

/// <summary>The number of events in one second of HLC time.</summary>
/// <param name="End">Unix time in seconds. The end is inclusive, just as the state at a time includes an event at exactly that time.</param>
/// <param name="FirstOrdering">The lowest ordering of these events. Timestamps may be slightly out of order.</param>
public readonly record struct JournalSecond(long End, int Events, long FirstOrdering);
