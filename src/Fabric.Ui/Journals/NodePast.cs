using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Ui.Journals;

/// <summary>Where a node's pods were at any moment, and by which policies and tunnels, quickly enough to follow a drag through a day.</summary>
/// <remarks>
/// A state is folded from the journal's last snapshot before it, which can be thousands of events. Some of the states that a fold passes are kept, and the
/// next one begins at the nearest. They share most of their memory. Any thread.
/// </remarks>
/// <param name="seconds">All seconds with events in the journal.</param>
/// <param name="earlier">The same node when its journal was shorter: its states stay true.</param>
internal sealed class NodePast(NodeJournal journal, ImmutableArray<JournalSecond> seconds, NodePast? earlier = null)
{
    /// <summary>Events between two states that are kept.</summary>
    private const int Step = 256;

    /// <summary>An agent saves a snapshot after so many events.</summary>
    private const int Far = 10_000;

    private readonly SortedList<long, NodeState> _kept = earlier is null ? [] : earlier.Kept();
    private readonly SemaphoreSlim _turn = new(1);
    private readonly long[] _firstFrom = FirstFrom(seconds);

    /// <summary>Several views ask for the same moment.</summary>
    private (long Ordering, NodeState? State) _last;

    public NodeJournal Journal => journal;

    public NodeName Node => journal.Node;

    public ImmutableArray<JournalSecond> Seconds => seconds;

    /// <summary>Why the journal can't be read, or not to its end; null: it can.</summary>
    public string? Fault { get; private set; }

    /// <summary>Folds the whole journal once, and keeps what later questions begin with.</summary>
    public async Task PrepareAsync(CancellationToken cancellationToken)
    {
        var (horizon, due) = (journal.History.Horizon, 0L);
        try
        {
            // A journal that has lost its beginning is known from a snapshot on, and questions begin at the snapshots.
            if (Nearest(horizon.LastOrdering) is var near && (near is not null || horizon.DroppedThrough == 0))
                await NodePlaces.AtAsync(journal.History, horizon.LastOrdering, near ?? NodeState.Initial, Keep, cancellationToken);
        }
        catch (JournalException e)
        {
            Fault = e.Message;
        }

        void Keep(NodeState state)
        {
            if (state.Ordering < due)
                return;
            due = state.Ordering + Step;
            lock (_kept)
                _kept[state.Ordering] = state;
        }
    }

    /// <param name="at">Null: the newest state.</param>
    /// <returns>
    /// The state as <see cref="NodePlaces"/> has it. Null: the journal does not know it, because it begins later, has dropped events, or is damaged.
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
            // One damaged journal must not hide the other nodes.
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
        if (await MomentAsync(at, cancellationToken) is not { } moment || moment.Ordering < journal.History.Horizon.FirstOrdering)
            return null;
        if (_last.Ordering != moment.Ordering)
            _last = (moment.Ordering, await NodePlaces.AtAsync(journal.History, moment.Ordering, Nearest(moment.Ordering), null, cancellationToken));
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
        var (low, high) = (0, seconds.Length);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = seconds[middle].End <= second ? (middle + 1, high) : (low, middle);
        }
        return low == seconds.Length ? journal.History.Horizon.LastOrdering : _firstFrom[low] - 1;
    }

    private NodeState? Nearest(long ordering)
    {
        lock (_kept)
        {
            var (low, high) = (0, _kept.Count);
            while (low < high)
            {
                var middle = (low + high) / 2;
                (low, high) = _kept.Keys[middle] <= ordering ? (middle + 1, high) : (low, middle);
            }
            // A snapshot may be nearer than a state that another question has left.
            return low > 0 && ordering - _kept.Keys[low - 1] < Far ? _kept.Values[low - 1] : null;
        }
    }

    private SortedList<long, NodeState> Kept()
    {
        lock (_kept)
            return new SortedList<long, NodeState>(_kept);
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
