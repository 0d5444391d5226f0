using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Ui.Journals;

/// <summary>Where a node's pods were at any moment, and by which policies and tunnels, quickly enough to follow a drag through a day.</summary>
/// <remarks>Any thread.</remarks>
/// <param name="places">Null if the journal is too damaged to be indexed.</param>
internal sealed class NodePast(NodeJournal journal, NodeTopology? places)
{
    /// <summary>Few pods begin and end within so many events.</summary>
    private const int PrepareEvery = 500;

    private readonly SemaphoreSlim _turn = new(1);
    private readonly long[] _firstFrom = FirstFrom(places?.Seconds ?? []);

    /// <summary>Several views ask for the same moment.</summary>
    private (long Ordering, NodeState? State) _last;

    public NodeJournal Journal => journal;

    public NodeName Node => journal.Node;

    public ImmutableArray<JournalSecond> Seconds => places?.Seconds ?? [];

    /// <summary>Why the journal can't be read, or not to its end; null: it can.</summary>
    public string? Fault { get; private set; }

    /// <param name="earlier">The same node when its journal was shorter.</param>
    public static async Task<NodePast> ReadAsync(NodeJournal journal, SharedDecoder decoder, NodePast? earlier, CancellationToken cancellationToken)
    {
        try
        {
            return new NodePast(journal, await NodeTopology.ReadAsync(journal.History, decoder, earlier?.Places, cancellationToken));
        }
        catch (JournalException e)
        {
            // One damaged journal must not hide the other nodes.
            return new NodePast(journal, null) { Fault = e.Message };
        }
    }

    private NodeTopology? Places => places;

    /// <summary>Fills the caches for the whole journal, from its end backwards.</summary>
    public async Task PrepareAsync(CancellationToken cancellationToken)
    {
        var horizon = journal.History.Horizon;
        try
        {
            for (var ordering = horizon.LastOrdering; places is not null && ordering >= horizon.FirstOrdering; ordering -= PrepareEvery)
                await places.AtAsync(ordering, cancellationToken);
        }
        catch (JournalException e)
        {
            Fault = e.Message;
        }
    }

    /// <param name="at">Null: the newest state.</param>
    /// <returns>
    /// The state as <see cref="NodeTopology"/> has it. Null: the journal does not know it, because it begins later, has dropped events, or is damaged.
    /// </returns>
    public async Task<PastState?> AtAsync(DateTimeOffset? at, CancellationToken cancellationToken)
    {
        // Whoever asks for the same moment meanwhile finds the way already gone.
        await _turn.WaitAsync(cancellationToken);
        try
        {
            return await FoldAsync(at, cancellationToken);
        }
        catch (JournalException e)
        {
            Fault = e.Message;
            return null;
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task<PastState?> FoldAsync(DateTimeOffset? at, CancellationToken cancellationToken)
    {
        if (places is null || await MomentAsync(at, cancellationToken) is not { } moment || moment.Ordering < journal.History.Horizon.FirstOrdering)
            return null;
        if (_last.Ordering != moment.Ordering)
            _last = (moment.Ordering, await places.AtAsync(moment.Ordering, cancellationToken));
        return _last.State is { Agent: not null } state ? new PastState(moment, state, null) : null;
    }

    private async Task<Moment?> MomentAsync(DateTimeOffset? at, CancellationToken cancellationToken)
    {
        var horizon = journal.History.Horizon;
        if (at is not { } time)
            return new Moment(horizon.LastOrdering, horizon.LastTime!.Value, null);
        if (time.Ticks % TimeSpan.TicksPerSecond == 0)
            return new Moment(OrderingAt(time.ToUnixTimeSeconds()), time, null);
        try
        {
            return await journal.History.MomentAsync(new EventBound(null, time), cancellationToken);
        }
        catch (HistoryException)
        {
            // It begins later.
            return null;
        }
    }

    /// <summary>The last event before the first one that is later than a full second, as <see cref="NodeHistory.MomentAsync"/> finds it in the journal.</summary>
    private long OrderingAt(long second)
    {
        var seconds = Seconds;
        var (low, high) = (0, seconds.Length);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = seconds[middle].End <= second ? (middle + 1, high) : (low, middle);
        }
        return low == seconds.Length ? journal.History.Horizon.LastOrdering : _firstFrom[low] - 1;
    }

    /// <summary>For each second the lowest ordering of its events and all later ones.</summary>
    private static long[] FirstFrom(ImmutableArray<JournalSecond> seconds)
    {
        var first = new long[seconds.Length];
        for (var (i, lowest) = (seconds.Length - 1, long.MaxValue); i >= 0; i--)
            first[i] = lowest = Math.Min(lowest, seconds[i].FirstOrdering);
        return first;
    }
}
