using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>A node's journal of Services: what it served them by at any moment (docs/journal-format.md, "The journal of Services").</summary>
public static class ServiceHistory
{
    /// <summary>The file's name. It is beside the node's journal.</summary>
    public const string FileName = "services.db";

    /// <summary>The state after the last event up to an ordering.</summary>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public static async Task<PastServices> ReadAsync(INodeJournal journal, long through, CancellationToken cancellationToken)
    {
        var stored = await journal.ReadSnapshotAtAsync(ServiceStateSnapshot.Id, through, cancellationToken);
        var past = stored is null ? new PastServices(ServiceState.Empty, 0, null)
            : new PastServices(ServiceStateSnapshot.Read(stored.Payload.Span), stored.SequenceNr, null);
        await foreach (var e in journal.ReadAllAsync(past.Ordering + 1, cancellationToken))
        {
            if (e.Ordering > through)
                break;
            if (!ServiceEvents.Catalog.TryDecode(e.Manifest, e.Payload.Span, out var known))
                return past with { StoppedAt = $"event #{e.Ordering} of Services is {e.Manifest}, which this version does not know" };
            past = new PastServices(past.State.Apply(e.SequenceNr, (ServicesChanged)known), e.Ordering, null);
        }
        return past;
    }

    /// <summary>Opens the journal of Services that is beside a node's.</summary>
    /// <returns>Null: there is none, or nothing is in it, because the agent has never served any.</returns>
    /// <exception cref="JournalException">It is damaged.</exception>
    public static async Task<NodeHistory?> OpenAsync(string nodeJournal, CancellationToken cancellationToken)
    {
        var path = Beside(nodeJournal);
        try
        {
            return File.Exists(path) ? await OpenFileAsync(path, cancellationToken) : null;
        }
        catch (HistoryException)
        {
            return null;
        }
    }

    /// <summary>What a node served at a moment of its own journal; nothing if that is not known.</summary>
    /// <exception cref="JournalException">The journal of Services is damaged.</exception>
    public static async Task<ServiceState> OfAsync(NodeHistory node, Moment moment, CancellationToken cancellationToken)
    {
        await using var services = await OpenAsync(node.Path, cancellationToken);
        return services is null ? ServiceState.Empty : (await AtAsync(services, TimeOf(node, moment.Time), cancellationToken))?.State ?? ServiceState.Empty;
    }

    /// <summary>The state at a time.</summary>
    /// <param name="nodeJournal">The path of the node's journal.</param>
    /// <param name="time">Null: the newest one.</param>
    /// <exception cref="HistoryException">There is no journal of Services, or it does not reach back so far.</exception>
    /// <exception cref="JournalException">It is damaged.</exception>
    public static async Task<PastServices> AtAsync(string nodeJournal, DateTimeOffset? time, CancellationToken cancellationToken)
    {
        var path = Beside(nodeJournal);
        if (!File.Exists(path))
            throw new HistoryException($"there is no journal of Services at {path}: the agent has never served any (--services), or the file was not copied");
        await using var history = await OpenFileAsync(path, cancellationToken);
        var moment = await history.MomentAsync(time is null ? null : new EventBound(null, time), cancellationToken);
        return await UpToAsync(history, moment.Ordering, cancellationToken) ?? throw new HistoryException(
            $"what was served at {Rfc3339TimeConverter.Text(moment.Time)} can't be rebuilt: the journal at {path} has dropped events before it");
    }

    /// <summary>The state at a time; before the first event of all, the node served nothing.</summary>
    /// <param name="services">As <see cref="OpenAsync"/> gives it.</param>
    /// <param name="time">Null: the newest one.</param>
    /// <returns>Null if it can't be rebuilt, because the journal has dropped events before it.</returns>
    internal static async Task<PastServices?> AtAsync(NodeHistory services, DateTimeOffset? time, CancellationToken cancellationToken) =>
        await UpToAsync(services, time < services.Horizon.FirstTime ? services.Horizon.FirstOrdering - 1
            : (await services.MomentAsync(time is null ? null : new EventBound(null, time), cancellationToken)).Ordering, cancellationToken);

    /// <summary>For each of some frontends, the last event up to an ordering that changed it, if the journal still has it.</summary>
    internal static async Task<Dictionary<uint, RecordedEvent>> LastChangesAsync(
        NodeHistory services, long through, HashSet<uint> frontends, CancellationToken cancellationToken)
    {
        var found = new Dictionary<uint, RecordedEvent>();
        if (frontends.Count == 0 || await services.EventAsync(through, cancellationToken) is not { } newest)
            return found;
        await foreach (var e in services.BackAsync(newest.Envelope.Stream, through, cancellationToken))
        {
            var change = (ServicesChanged)e.Event;
            foreach (var id in change.Frontends.Select(f => f.Id).Concat(change.Endpoints.Select(c => c.Id)).Where(frontends.Contains))
                found.TryAdd(id, e);
            if (found.Count == frontends.Count)
                break;
        }
        return found;
    }

    /// <summary>The first state that can be rebuilt.</summary>
    internal static async Task<PastServices> FirstAsync(NodeHistory services, CancellationToken cancellationToken) => await ReadAsync(
        services.Journal, await services.FirstStateAsync(cancellationToken) ?? services.Horizon.LastOrdering, cancellationToken);

    /// <summary>The time to ask the journal of Services for; null for the node's newest moment, after which Services may have changed.</summary>
    internal static DateTimeOffset? TimeOf(NodeHistory node, DateTimeOffset time) => time == node.Horizon.LastTime ? null : time;

    private static Task<NodeHistory> OpenFileAsync(string path, CancellationToken cancellationToken) =>
        NodeHistory.OpenAsync(path, ServiceEvents.Catalog, ServiceStateSnapshot.Id, cancellationToken);

    private static async Task<PastServices?> UpToAsync(NodeHistory services, long ordering, CancellationToken cancellationToken) =>
        await ReadAsync(services.Journal, ordering, cancellationToken) is var past && past.Ordering >= services.Horizon.DroppedThrough ? past : null;

    private static string Beside(string nodeJournal) => Path.Combine(Path.GetDirectoryName(Path.GetFullPath(nodeJournal))!, FileName);
}

/// <param name="Ordering">The last event that is in the state; 0: there was none.</param>
/// <param name="StoppedAt">Null if the state is complete. Otherwise it names an event that this version does not know.</param>
public sealed record PastServices(ServiceState State, long Ordering, string? StoppedAt);
