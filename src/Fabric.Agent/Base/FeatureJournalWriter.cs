using System.Buffers;
using Fabric.Actors;
using Fabric.Datapath;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Base;

/// <summary>Writes a <see cref="FeatureJournal"/> (a feature's own event log), with its snapshots and retention. Lives on the event loop.</summary>
public sealed class FeatureJournalWriter : IAsyncDisposable
{
    /// <summary>A snapshot is taken when the events since the last one reach its size, and at least this many bytes.</summary>
    private const int MinBytesBetweenSnapshots = 1 << 20;

    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(10);

    private readonly FeatureJournal _feature;
    private readonly FeatureRecorder _recorder;
    private readonly PersistenceId _stream;
    private readonly EntityHost _host;
    private readonly HlcClock _clock;
    private readonly Retention _retention;
    private readonly RetentionClock _retentionClock;
    private IEvent? _unconfirmedEvent;
    private long _sequenceNr;
    private long _ordering;
    private long _bytesSinceSnapshot;
    private long _snapshotBytes;

    private FeatureJournalWriter(FeatureJournal feature, INodeJournal journal, StreamHead head, JournalExtent extent, PastSlice past, EntityHost primaryHost,
        HlcClock clock, Retention retention)
    {
        (_feature, Events, _stream, _clock, _retention) = (feature, journal, head.Stream, clock, retention);
        (_sequenceNr, _ordering, State) = (head.LastSequenceNr, past.Ordering, past.State);
        _retentionClock = RetentionClock.Resume(clock.Time, extent);
        _recorder = new FeatureRecorder(_stream.Kind);
        _host = primaryHost.StartSecondary(_stream.Kind, feature.Events.SeparateCatalog!);
        _host.Register(_recorder, journal);
    }

    public INodeJournal Events { get; }

    /// <summary>The state recorded in the journal.</summary>
    public IStateSlice State { get; private set; }

    /// <summary>Opens the file. A corrupt file is set aside, and a new one is created.</summary>
    /// <param name="read">Reads the opened journal, with <see cref="ReadAsync"/>.</param>
    /// <exception cref="AgentException">It can't be opened, or only by a newer version.</exception>
    public static async Task<T> OpenAsync<T>(
        FeatureJournal feature, StateDirectory directory, Func<INodeJournal, Task<T>> read, TimeProvider time, ILogger log)
    {
        var path = feature.SiblingPath(directory.JournalPath);
        try
        {
            return await read(SqliteNodeJournal.OpenOrDeferWrites(path, () => { }));
        }
        catch (JournalException e) when (!e.IsTransient && !e.IsNewerFormat && !e.IsDiskFault)
        {
            var backupPath = JournalFile.MoveAside(path, time);
            log.LogWarning("the journal of {Feature} is damaged, so the agent starts a new one; the damaged one is kept as {Path}: {Reason}",
                feature.Title, backupPath, e.Message);
            return await read(SqliteNodeJournal.Open(path));
        }
        catch (JournalException e)
        {
            throw new AgentException(e.Message, e);
        }
    }

    /// <param name="journal">Disposed together with this object.</param>
    /// <param name="host">The node's entity host. <see cref="FeatureRecorder"/> runs in its actor system.</param>
    /// <param name="clock">The node's clock. Sharing it orders the events of both journals consistently.</param>
    /// <exception cref="AgentException">It holds an event that only a newer version knows.</exception>
    /// <exception cref="JournalException">It is damaged.</exception>
    public static async Task<FeatureJournalWriter> ReadAsync(FeatureJournal feature, INodeJournal journal, NodeName node, Retention retention,
        EntityHost host, HlcClock clock, CancellationToken cancellationToken)
    {
        try
        {
            var head = await journal.ReadHeadAsync(new PersistenceId(feature.Events.StreamKind!, node.Value), cancellationToken);
            var past = await feature.ReadAsync(journal, long.MaxValue, cancellationToken);
            return past.StopReason is { } stop
                ? throw new AgentException($"{stop}; install the version that wrote it, or delete {feature.FileName}")
                : new FeatureJournalWriter(feature, journal, head, await journal.ReadExtentAsync(cancellationToken), past, host, clock, retention);
        }
        catch
        {
            await journal.DisposeAsync();
            throw;
        }
    }

    /// <param name="changesFrom">Gives the events that lead from <see cref="State"/> to the wanted state.</param>
    /// <returns>Null on success; otherwise why the write is incomplete.</returns>
    public async Task<string?> WriteAsync(Func<IStateSlice, IEnumerable<IEvent>> changesFrom, CancellationToken cancellationToken)
    {
        try
        {
            if (_unconfirmedEvent is not null && await AppendAsync(null) is { } earlierFault)
                return earlierFault;

            foreach (var change in changesFrom(State))
            {
                if (await AppendAsync(change) is { } fault)
                    return fault;
            }

            if (_bytesSinceSnapshot >= Math.Max(MinBytesBetweenSnapshots, _snapshotBytes))
                await CompactAsync(cancellationToken);

            return null;
        }
        catch (JournalException e)
        {
            return e.Message;
        }
    }

    public ValueTask DisposeAsync()
    {
        _host.Dispose();
        return Events.DisposeAsync();
    }

    /// <param name="change">Null only checks whether the last change, whose outcome is unknown, reached the journal.</param>
    private async Task<string?> AppendAsync(IEvent? change)
    {
        _unconfirmedEvent = change ?? _unconfirmedEvent;
        var result = await _host.AskAsync(_stream, new FeatureRecorder.Record(change), new AskContext(CorrelationId.None, WriteTimeout));
        if (result is not AskResult.Replied)
            return result is AskResult.Unavailable unavailable ? unavailable.Reason : $"{result}";

        if (change is not null || (await Events.ReadHeadAsync(_stream, CancellationToken.None)).LastSequenceNr > _sequenceNr)
        {
            (_ordering, State) = (Events.LastOrdering, _feature.Apply(State, ++_sequenceNr, _unconfirmedEvent!));
            _bytesSinceSnapshot += _feature.Events.SeparateCatalog!.Encode(_unconfirmedEvent!).Length;
        }

        _unconfirmedEvent = null;
        return null;
    }

    /// <summary>Stores a snapshot, and drops events beyond the age or size limit.</summary>
    private async Task CompactAsync(CancellationToken cancellationToken)
    {
        var reading = _clock.Next();
        var payload = new ArrayBufferWriter<byte>();
        foreach (var _ in _feature.Write(State, payload))
        {
            // Lets other work on the event loop run in between.
            await Task.Yield();
            cancellationToken.ThrowIfCancellationRequested();
        }

        await Events.SaveSnapshotAsync(
            new Snapshot(_feature.SnapshotId, _ordering, _feature.SnapshotManifest, reading.Hlc, payload.WrittenMemory), cancellationToken);
        // Compaction drops only events covered by a snapshot of their own stream. An empty one is enough: the snapshot above has all their data.
        await Events.SaveSnapshotAsync(new Snapshot(_stream, _sequenceNr, _recorder.StateManifest, reading.Hlc, "{}"u8.ToArray()), cancellationToken);
        (_bytesSinceSnapshot, _snapshotBytes) = (0, payload.WrittenCount);
        await Events.CompactAsync(_retention, _ordering, null, _retentionClock.Read().Earliest, cancellationToken);
    }
}
