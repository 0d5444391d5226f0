using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Ui.Journals;

/// <summary>Looks up a node's pods, policies and tunnels at any moment, fast enough for dragging the timeline across a day.</summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="topology">Null if the journal is too damaged to be indexed.</param>
internal sealed class NodeIndex(NodeJournal journal, NodeTopology? topology)
{
    /// <summary>The number of events between two warm-up queries. A pod is cached if it exists at one of them, and few pods live shorter.</summary>
    private const int WarmUpStep = 500;

    private readonly SemaphoreSlim _lock = new(1);
    private readonly long[] _minOrderings = MinOrderings(topology?.Seconds ?? []);

    /// <summary>Caches the last result, because several views query the same moment.</summary>
    private (long Ordering, NodeState? State) _cachedState;

    public NodeJournal Journal => journal;

    public NodeName Node => journal.Node;

    public ImmutableArray<JournalSecond> Seconds => topology?.Seconds ?? [];

    /// <summary>The error if the journal is partly or wholly unreadable; otherwise null.</summary>
    public string? Fault { get; private set; }

    /// <param name="previous">The node's previous index, which is extended.</param>
    public static async Task<NodeIndex> ReadAsync(NodeJournal journal, SharedDecoder decoder, NodeIndex? previous, CancellationToken cancellationToken)
    {
        try
        {
            return new NodeIndex(journal, await NodeTopology.ReadAsync(journal.History, decoder, previous?.Topology, cancellationToken));
        }
        catch (JournalException e)
        {
            // One damaged journal must not hide the other nodes.
            return new NodeIndex(journal, null) { Fault = e.Message };
        }
    }

    private NodeTopology? Topology => topology;

    /// <summary>Fills the caches for the whole journal, from its end backwards.</summary>
    public async Task WarmUpAsync(CancellationToken cancellationToken)
    {
        var extent = journal.History.Extent;
        try
        {
            for (var ordering = extent.LastOrdering; topology is not null && ordering >= extent.FirstOrdering; ordering -= WarmUpStep)
                await topology.StateAtAsync(ordering, cancellationToken);
        }
        catch (JournalException e)
        {
            Fault = e.Message;
        }
    }

    /// <param name="at">Null for the latest state.</param>
    /// <returns>The state from <see cref="NodeTopology"/>; null if the journal begins later, has dropped the required events, or is damaged.</returns>
    public async Task<PastState?> StateAtAsync(DateTimeOffset? at, CancellationToken cancellationToken)
    {
        // Serialize the calls, so that concurrent queries for the same moment hit the cache.
        await _lock.WaitAsync(cancellationToken);
        try
        {
            return await ReadStateAsync(at, cancellationToken);
        }
        catch (JournalException e)
        {
            Fault = e.Message;
            return null;
        }
        finally
        {
            _lock.Release();
        }
    }

    private async Task<PastState?> ReadStateAsync(DateTimeOffset? at, CancellationToken cancellationToken)
    {
        if (topology is null || await FindMomentAsync(at, cancellationToken) is not { } moment || moment.Ordering < journal.History.Extent.FirstOrdering)
            return null;
        if (_cachedState.Ordering != moment.Ordering)
            _cachedState = (moment.Ordering, await topology.StateAtAsync(moment.Ordering, cancellationToken));
        return _cachedState.State is { Agent: not null } state ? new PastState(moment, state, null) : null;
    }

    private async Task<Moment?> FindMomentAsync(DateTimeOffset? at, CancellationToken cancellationToken)
    {
        var extent = journal.History.Extent;
        if (at is not { } time)
            return new Moment(extent.LastOrdering, extent.LastTime!.Value, null);
        if (time.Ticks % TimeSpan.TicksPerSecond == 0)
            return new Moment(OrderingAt(time.ToUnixTimeSeconds()), time, null);
        try
        {
            return await journal.History.FindMomentAsync(new EventBound(null, time), cancellationToken);
        }
        catch (HistoryException)
        {
            // The journal begins after that time.
            return null;
        }
    }

    /// <summary>The journal position that <see cref="NodeHistory.FindMomentAsync"/> would find for a whole second, computed from the index alone.</summary>
    private long OrderingAt(long second)
    {
        var seconds = Seconds;
        var (low, high) = (0, seconds.Length);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = seconds[middle].End <= second ? (middle + 1, high) : (low, middle);
        }
        return low == seconds.Length ? journal.History.Extent.LastOrdering : _minOrderings[low] - 1;
    }

    /// <summary>For each second, the lowest journal position of its events and all later ones.</summary>
    private static long[] MinOrderings(ImmutableArray<JournalSecond> seconds)
    {
        var minimums = new long[seconds.Length];
        for (var (i, lowest) = (seconds.Length - 1, long.MaxValue); i >= 0; i--)
            minimums[i] = lowest = Math.Min(lowest, seconds[i].FirstOrdering);
        return minimums;
    }
}
