using System.Buffers;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>A node's Services journal: its Service state at any moment (docs/journal-format.md, "The journal of Services").</summary>
public sealed class ServiceHistory : FeatureJournal
{
    /// <summary>The file's name. It is beside the node's journal.</summary>
    public const string Name = "services.db";

    public static ServiceHistory Instance { get; } = new();

    public override string Title => "Services";

    public override string FileName => Name;

    public override FeatureEvents Events { get; } = new ServiceEvents();

    public override PersistenceId SnapshotId => ServiceStateSnapshot.Id;

    public override string SnapshotManifest => ServiceStateSnapshot.Manifest;

    public override IStateSlice Empty => ServiceState.Empty;

    /// <summary>The state after the last event up to a journal position.</summary>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public static async Task<PastServices> ReadThroughAsync(INodeJournal journal, long through, CancellationToken cancellationToken) =>
        PastServices.Of(await Instance.ReadAsync(journal, through, cancellationToken));

    /// <summary>A node's Service state at a moment of the node's journal; empty if it is not known.</summary>
    /// <exception cref="JournalException">The journal of Services is damaged.</exception>
    public static async Task<ServiceState> StateAtAsync(NodeHistory node, Moment moment, CancellationToken cancellationToken)
    {
        await using var services = await Instance.OpenSiblingAsync(node.Path, cancellationToken);
        return (services is null ? null : await Instance.StateAtAsync(services, QueryTime(node, moment.Time), cancellationToken))?.State as ServiceState
            ?? ServiceState.Empty;
    }

    /// <summary>The state at a time.</summary>
    /// <param name="nodeJournal">The path of the node's journal.</param>
    /// <param name="time">Null: the newest one.</param>
    /// <exception cref="HistoryException">There is no Services journal, or it does not go back that far.</exception>
    /// <exception cref="JournalException">It is damaged.</exception>
    public static async Task<PastServices> AtAsync(string nodeJournal, DateTimeOffset? time, CancellationToken cancellationToken)
    {
        var path = Instance.SiblingPath(nodeJournal);
        if (!File.Exists(path))
            throw new HistoryException($"there is no journal of Services at {path}: the agent has never served any (--services), or the file was not copied");
        await using var history = await Instance.OpenAsync(path, cancellationToken);
        if (history.Extent.FirstTime is null)
            return await ReadThroughAsync(history.Journal, history.Extent.LastOrdering, cancellationToken);
        var moment = await history.FindMomentAsync(time is null ? null : new EventBound(null, time), cancellationToken);
        var past = await ReadThroughAsync(history.Journal, moment.Ordering, cancellationToken);
        return past.Ordering >= history.Extent.DroppedThrough ? past : throw new HistoryException(
            $"the Service state at {Rfc3339TimeConverter.Text(moment.Time)} can't be rebuilt: the journal at {path} has dropped events before it");
    }

    public override IStateSlice Read(Snapshot snapshot) => ServiceStateSnapshot.Read(snapshot.Payload.Span);

    public override IEnumerable<int> Write(IStateSlice state, IBufferWriter<byte> output) => ServiceStateSnapshot.Write((ServiceState)state, output);

    public override IStateSlice Apply(IStateSlice state, long sequenceNr, IEvent e) => ((ServiceState)state).Apply(sequenceNr, (ServicesChanged)e);

    /// <summary>Services are recorded up to a second after the bridge has them.</summary>
    public override TimeSpan RecordingDelay(NodeState state) => state.ProxyScope == ServiceScope.Off ? TimeSpan.Zero : TimeSpan.FromSeconds(2);

    /// <summary>For each given frontend (a Service port), the last event up to a journal position that changed it, if the journal still has it.</summary>
    internal static async Task<Dictionary<uint, RecordedEvent>> LastChangesAsync(
        NodeHistory services, long through, HashSet<uint> frontends, CancellationToken cancellationToken)
    {
        var found = new Dictionary<uint, RecordedEvent>();
        if (frontends.Count == 0 || await services.ReadEventAsync(through, cancellationToken) is not { } newest)
            return found;
        await foreach (var e in services.ReadBackwardAsync(newest.Envelope.Stream, through, cancellationToken))
        {
            var change = (ServicesChanged)e.Event;
            foreach (var id in change.Frontends.Select(f => f.Id).Concat(change.Endpoints.Select(c => c.Id)).Where(frontends.Contains))
                found.TryAdd(id, e);
            if (found.Count == frontends.Count)
                break;
        }
        return found;
    }
}

/// <inheritdoc cref="PastSlice"/>
public sealed record PastServices(ServiceState State, long Ordering, string? StopReason)
{
    internal static PastServices Of(PastSlice past) => new((ServiceState)past.State, past.Ordering, past.StopReason);
}
