using System.Text.Json;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>An entity's state, projected from the events read so far.</summary>
/// <remarks>At an unknown manifest the projection stops permanently, keeps its last state, and sets <see cref="StallReason"/>.</remarks>
internal sealed class StreamProjection<TState>(IEntity<TState> entity, PersistenceId id, EventCatalog catalog)
    where TState : class
{
    public PersistenceId Id { get; } = id;

    public TState State { get; private set; } = entity.Initial;

    /// <summary>The sequence number of the last applied event.</summary>
    public long SequenceNr { get; private set; }

    /// <summary>Why the projection can't continue, or null.</summary>
    public string? StallReason { get; private set; }

    public void Restore(TState state, long sequenceNr) => (State, SequenceNr) = (state, sequenceNr);

    /// <summary>Loads the stored snapshot if it is newer than the current state.</summary>
    /// <returns>The snapshot, if it was loaded.</returns>
    public async Task<Snapshot?> LoadSnapshotAsync(IJournal journal, CancellationToken cancellationToken)
    {
        if (await journal.ReadSnapshotAsync(Id, cancellationToken) is not { } snapshot || snapshot.SequenceNr <= SequenceNr)
            return null;
        if (!entity.CanRead(snapshot.Manifest))
        {
            StallReason = $"the snapshot of {Id} at {snapshot.SequenceNr} is {snapshot.Manifest}; this version reads {entity.StateManifest}";
            return null;
        }
        State = Decode(snapshot);
        SequenceNr = snapshot.SequenceNr;
        return snapshot;
    }

    /// <summary>Applies all events up to the stream's current end.</summary>
    public async Task CatchUpAsync(IJournal journal, CancellationToken cancellationToken)
    {
        for (var gaps = 0; StallReason is null; gaps++)
        {
            var (gap, read) = (false, false);
            await foreach (var envelope in journal.ReadAsync(Id, SequenceNr + 1, cancellationToken))
            {
                read = true;
                gap = envelope.SequenceNr != SequenceNr + 1;
                if (gap || !Apply(envelope, out _))
                    break;
            }
            // A stream that was pruned to its end reads like one without new events, so its last sequence number is compared too.
            if (!gap && (read || (await journal.ReadHeadAsync(Id, cancellationToken)).LastSequenceNr <= SequenceNr))
                return;
            // A gap means that the stream was pruned during the read. A snapshot is stored before pruning, so a newer one exists. If nothing was read and
            // there is no newer snapshot, an event was appended between the two reads, and the next pass finds it.
            if (gaps > 2 || await LoadSnapshotAsync(journal, cancellationToken) is null && gap)
                throw new JournalException($"read {Id}", $"event {SequenceNr + 1} is missing, and no snapshot covers it",
                    isTransient: false);
        }
    }

    /// <returns>False if the event's manifest is unknown, which sets <see cref="StallReason"/>.</returns>
    public bool Apply(EventEnvelope envelope, out EventEnvelope applied)
    {
        applied = envelope;
        if (envelope.Event is not { } e && !TryDecode(envelope, out e))
        {
            StallReason = $"event {envelope.SequenceNr} of {Id} is {envelope.Manifest}, which this version does not know";
            return false;
        }
        applied = envelope with { Event = e };
        State = entity.Evolve(State, e);
        SequenceNr = envelope.SequenceNr;
        return true;
    }

    private bool TryDecode(EventEnvelope envelope, [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out IEvent? e)
    {
        try
        {
            return catalog.TryDecode(envelope.Manifest, envelope.Payload.Span, out e);
        }
        catch (JsonException x)
        {
            throw new JournalException($"read {Id}", $"event {envelope.SequenceNr} is not a {envelope.Manifest}: {x.Message}",
                isTransient: false, x);
        }
    }

    private TState Decode(Snapshot snapshot)
    {
        try
        {
            return JsonSerializer.Deserialize(snapshot.Payload.Span, entity.StateJson)
                ?? throw new JsonException("it is null");
        }
        catch (JsonException x)
        {
            throw new JournalException($"read snapshot of {Id}", $"it is not a {snapshot.Manifest}: {x.Message}",
                isTransient: false, x);
        }
    }
}
