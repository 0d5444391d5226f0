using System.Buffers;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Datapath;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>Records the node's Service state in a separate journal. Lives on the event loop.</summary>
/// <remarks>
/// Changes are recorded after they take effect, so a slow or full disk never delays an endpoint update. A change that could not be written is included in the
/// next event, because each event is the difference from the journal's state.
/// </remarks>
internal sealed class ServiceJournal : IAsyncDisposable
{
    /// <summary>A snapshot is taken when the events since the last one reach its size, and at least this many bytes.</summary>
    private const int LeastBetweenSnapshots = 1 << 20;

    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(10);

    private readonly ServiceRecorder _recorder = new();
    private readonly INodeJournal _journal;
    private readonly PersistenceId _stream;
    private readonly EntityHost _host;
    private readonly HlcClock _clock;
    private readonly Retention _retention;
    private ServicesChanged? _unconfirmed;
    private long _sequenceNr;
    private long _ordering;
    private long _bytesSince;
    private long _snapshotBytes;

    private ServiceJournal(INodeJournal journal, StreamHead head, PastServices past, EntityHost beside, HlcClock clock, Retention retention)
    {
        (_journal, _stream, _clock, _retention) = (journal, head.Stream, clock, retention);
        (_sequenceNr, _ordering, State) = (head.LastSequenceNr, past.Ordering, past.State);
        _host = beside.StartBeside(ServiceEvents.Kind, ServiceEvents.Catalog);
        _host.Register(_recorder, journal);
    }

    public INodeJournal Events => _journal;

    /// <summary>The state recorded in the journal.</summary>
    public ServiceState State { get; private set; }

    /// <summary>Opens the file. A corrupt file is set aside, and a new one is created.</summary>
    /// <exception cref="AgentException">It can't be opened, or only by a newer version.</exception>
    public static async Task<ServiceJournal> OpenAsync(
        StateDirectory directory, NodeOptions options, EntityHost host, HlcClock clock, TimeProvider time, AgentLog log,
        CancellationToken cancellationToken)
    {
        var path = ServiceHistory.Instance.PathBeside(directory.JournalPath);
        try
        {
            return await ReadAsync(SqliteNodeJournal.OpenOrWait(path, () => { }), options, host, clock, cancellationToken);
        }
        catch (JournalException e) when (!e.IsTransient && !e.IsNewerFormat && !e.IsOfDisk)
        {
            var keptAs = JournalFile.SetAside(path, time);
            log.Warn($"the journal of Services is damaged, and a new one is begun; the damaged one is kept as {keptAs}: {e.Message}");
            return await ReadAsync(SqliteNodeJournal.Open(path), options, host, clock, cancellationToken);
        }
        catch (JournalException e)
        {
            throw new AgentException(e.Message, e);
        }
    }

    /// <param name="journal">Disposed together with this object.</param>
    /// <param name="host">The node's entities, beside which <see cref="ServiceRecorder"/> runs.</param>
    /// <param name="clock">The node's clock. Sharing it orders the events of both journals consistently.</param>
    /// <exception cref="AgentException">It holds an event that only a newer version knows.</exception>
    /// <exception cref="JournalException">It is damaged.</exception>
    public static async Task<ServiceJournal> ReadAsync(
        INodeJournal journal, NodeOptions options, EntityHost host, HlcClock clock, CancellationToken cancellationToken)
    {
        try
        {
            var head = await journal.ReadHeadAsync(ServiceEvents.Stream(options.NodeName), cancellationToken);
            var past = await ServiceHistory.ReadThroughAsync(journal, long.MaxValue, cancellationToken);
            var retention = options.JournalRetention;
            return past.StoppedAt is { } stop
                ? throw new AgentException($"{stop}; install the version that wrote it, or delete {ServiceHistory.Name}")
                : new ServiceJournal(journal, head, past, host, clock, retention with { SizeBytes = retention.SizeBytes / 10 });
        }
        catch
        {
            await journal.DisposeAsync();
            throw;
        }
    }

    /// <summary>Records the node's Service state.</summary>
    /// <param name="because">What has changed since the last call, as a sentence.</param>
    /// <returns>Null on success; otherwise why the write is incomplete.</returns>
    public async Task<string?> WriteAsync(ServiceState state, string because, CancellationToken cancellationToken)
    {
        try
        {
            if (_unconfirmed is not null && await AppendAsync(null) is { } still)
                return still;
            foreach (var change in state.EventsSince(State, because))
            {
                if (await AppendAsync(change) is { } fault)
                    return fault;
            }
            if (_bytesSince >= Math.Max(LeastBetweenSnapshots, _snapshotBytes))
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
        return _journal.DisposeAsync();
    }

    /// <param name="change">Null only checks whether the last change, whose outcome is unknown, reached the journal.</param>
    private async Task<string?> AppendAsync(ServicesChanged? change)
    {
        _unconfirmed = change ?? _unconfirmed;
        var answer = await _host.AskAsync(_stream, new ServiceRecorder.Record(change), new AskContext(CorrelationId.None, WriteTimeout));
        if (answer is not AskResult.Replied)
            return answer is AskResult.Unavailable unavailable ? unavailable.Reason : $"{answer}";
        if (change is not null || (await _journal.ReadHeadAsync(_stream, CancellationToken.None)).LastSequenceNr > _sequenceNr)
        {
            (_ordering, State) = (_journal.LastOrdering, State.Apply(++_sequenceNr, _unconfirmed!));
            _bytesSince += ServiceEvents.Catalog.Encode(_unconfirmed!).Length;
        }
        _unconfirmed = null;
        return null;
    }

    /// <summary>Stores a snapshot, and drops events beyond the age or size limit.</summary>
    private async Task CompactAsync(CancellationToken cancellationToken)
    {
        var reading = _clock.Next();
        var payload = new ArrayBufferWriter<byte>();
        foreach (var _ in ServiceStateSnapshot.Write(State, payload))
        {
            // Lets other work on the event loop run in between.
            await Task.Yield();
            cancellationToken.ThrowIfCancellationRequested();
        }
        await _journal.SaveSnapshotAsync(
            new Snapshot(ServiceStateSnapshot.Id, _ordering, ServiceStateSnapshot.Manifest, reading.Hlc, payload.WrittenMemory), cancellationToken);
        // Compaction drops only events covered by a snapshot of their own stream. The fold's snapshot has all their data.
        await _journal.SaveSnapshotAsync(new Snapshot(_stream, _sequenceNr, _recorder.StateManifest, reading.Hlc, "{}"u8.ToArray()), cancellationToken);
        (_bytesSince, _snapshotBytes) = (0, payload.WrittenCount);
        await _journal.CompactAsync(_retention, _ordering, null, reading.Wall, cancellationToken);
    }
}
