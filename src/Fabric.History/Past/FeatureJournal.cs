using System.Buffers;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>A feature's separate journal file, for state that changes too often to share the node journal's retention.</summary>
/// <remarks>It has its own orderings (event positions) but uses the node's clock, so positions in the two journals are matched by time.</remarks>
public abstract class FeatureJournal : IContribution
{
    public static IReadOnlyList<FeatureJournal> All => InstalledFeatures.Of<FeatureJournal>();

    /// <summary>The display name, which messages use as in "the journal of DNS answers".</summary>
    public abstract string Title { get; }

    public abstract string FileName { get; }

    /// <summary>The feature's events, which must have a <see cref="FeatureEvents.SeparateCatalog"/>.</summary>
    public abstract FeatureEvents Events { get; }

    /// <summary>The persistence id of the snapshots of the whole journal's state.</summary>
    public abstract PersistenceId SnapshotId { get; }

    public abstract string SnapshotManifest { get; }

    public abstract IStateSlice Empty { get; }

    /// <summary>False if the journal records only observations. It is then not opened to rebuild a node's state.</summary>
    public virtual bool IsPartOfState => true;

    public abstract IStateSlice Read(Snapshot snapshot);

    /// <summary>Writes a snapshot's payload, one chunk for each enumerated element, so that a large state need not block the event loop.</summary>
    public abstract IEnumerable<int> Write(IStateSlice state, IBufferWriter<byte> output);

    public Snapshot ToSnapshot(IStateSlice state, long ordering)
    {
        var payload = new ArrayBufferWriter<byte>();
        foreach (var _ in Write(state, payload))
        {
        }

        return new Snapshot(SnapshotId, ordering, SnapshotManifest, default, payload.WrittenMemory);
    }

    /// <summary>The feature's part of a node's state after an event of this journal.</summary>
    public abstract IStateSlice Apply(IStateSlice state, long sequenceNr, IEvent e);

    /// <summary>The maximum delay between a change on the bridge and its event in this journal.</summary>
    public abstract TimeSpan RecordingDelay(NodeState state);

    /// <summary>
    /// The time at which to query a feature journal. The node's latest moment gives null (latest), because the feature journal may have newer events.
    /// </summary>
    public static DateTimeOffset? QueryTime(NodeHistory node, DateTimeOffset time) => time == node.Extent.LastTime ? null : time;

    public string SiblingPath(string nodeJournal) => Path.Combine(Path.GetDirectoryName(Path.GetFullPath(nodeJournal))!, FileName);

    /// <returns>Null if the feature journal is missing or empty.</returns>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public async Task<NodeHistory?> OpenSiblingAsync(string nodeJournal, CancellationToken cancellationToken)
    {
        var path = SiblingPath(nodeJournal);
        try
        {
            return File.Exists(path) ? await OpenAsync(path, cancellationToken) : null;
        }
        catch (HistoryException)
        {
            return null;
        }
    }

    /// <exception cref="HistoryException">There is no such file, or it holds no event.</exception>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public Task<NodeHistory> OpenAsync(string path, CancellationToken cancellationToken) =>
        NodeHistory.OpenAsync(path, Events.SeparateCatalog!, SnapshotId, cancellationToken);

    /// <summary>The state after the last event up to an ordering.</summary>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public async Task<PastSlice> ReadAsync(INodeJournal journal, long through, CancellationToken cancellationToken)
    {
        var (stored, catalog) = (await journal.ReadSnapshotAtAsync(SnapshotId, through, cancellationToken), Events.SeparateCatalog!);
        var past = stored is null ? new PastSlice(Empty, 0, null) : new PastSlice(Read(stored), stored.SequenceNr, null);
        await foreach (var e in journal.ReadAllAsync(past.Ordering + 1, cancellationToken))
        {
            if (e.Ordering > through)
                break;
            if (!catalog.TryDecode(e.Manifest, e.Payload.Span, out var decoded))
                return past with { StopReason = $"event #{e.Ordering} of {Title} is {e.Manifest}, which this version does not know" };
            past = new PastSlice(Apply(past.State, e.SequenceNr, decoded), e.Ordering, null);
        }
        return past;
    }

    /// <summary>The state at a time; empty before the first event ever written.</summary>
    /// <param name="time">Null for the latest state.</param>
    /// <returns>Null if the journal has dropped events that it needs.</returns>
    public async Task<PastSlice?> StateAtAsync(NodeHistory history, DateTimeOffset? time, CancellationToken cancellationToken)
    {
        // An export of an idle period has a snapshot but no events.
        if (history.Extent.FirstTime is null)
            return await ReadAsync(history.Journal, history.Extent.LastOrdering, cancellationToken);
        var ordering = time < history.Extent.FirstTime ? history.Extent.FirstOrdering - 1
            : (await history.FindMomentAsync(time is null ? null : new EventBound(null, time), cancellationToken)).Ordering;
        return await ReadAsync(history.Journal, ordering, cancellationToken) is var past && past.Ordering >= history.Extent.DroppedThrough ? past : null;
    }

    /// <summary>The first state that can be rebuilt.</summary>
    public async Task<PastSlice> EarliestStateAsync(NodeHistory history, CancellationToken cancellationToken) =>
        await ReadAsync(history.Journal, await history.FirstStateOrderingAsync(cancellationToken) ?? history.Extent.LastOrdering, cancellationToken);
}

/// <summary>A feature's state, rebuilt from its journal.</summary>
/// <param name="Ordering">The ordering of the last applied event; 0 if there is none.</param>
/// <param name="StopReason">Null if the state is complete. Otherwise it names an event that this version does not know.</param>
public sealed record PastSlice(IStateSlice State, long Ordering, string? StopReason);
