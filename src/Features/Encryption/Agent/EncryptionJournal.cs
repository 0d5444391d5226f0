using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Encryption.Agent;

/// <summary>Writes the evidence for <c>fabric encryption report</c>. The journal never claims more protection than the kernel gives.</summary>
/// <remarks>Lives on the event loop. The methods return why they could not write, or null.</remarks>
internal sealed class EncryptionJournal(NodeOptions options, IEntityHost host, NodeProjection projection, TimeProvider time, ILogger<EncryptionJournal> log)
{
    private const int MaxAffectedPeers = 100, MaxEventsReadBack = 64;

    private readonly SliceWriter<EncryptionState, EncryptionEvent> _writer =
        new(host, projection, EncryptionEvent.Stream(options.NodeName), (e, source, number) => e with { Source = source, SequenceNr = number });

    private readonly List<EncryptionInterrupted> _unwritten = [];
    private DateTimeOffset? _strictSince;

    public EncryptionState State => _writer.State;

    /// <summary>How often this agent has found routes or rules missing.</summary>
    public int Interruptions { get; private set; }

    /// <summary>The wall-clock time since which the journalled mode has not been <c>off</c>; null if it is off, or was never journalled.</summary>
    /// <remarks>Only the last events are read, so encryption may have been enabled earlier. Missing routes or rules don't count as off.</remarks>
    public async Task<DateTimeOffset?> ReadEnabledSinceAsync(CancellationToken cancellationToken)
    {
        var stream = ClusterObserver.Id(EncryptionEvent.Stream(options.NodeName));
        var head = await projection.Journal.ReadHeadAsync(stream, cancellationToken);
        DateTimeOffset? since = null;
        await foreach (var stored in projection.Journal.ReadAsync(stream, Math.Max(1, head.LastSequenceNr - MaxEventsReadBack), cancellationToken))
        {
            if (NodeEvents.Catalog.TryDecode(stored.Manifest, stored.Payload.Span, out var e) && e is EncryptionChanged change)
                since = change.Mode == EncryptionMode.Off ? null : since ?? stored.WallTime;
        }
        return since;
    }

    /// <summary>Queues an interruption (routes or rules were found missing) for the next write, so that the repair does not wait for the disk.</summary>
    /// <param name="peers">The affected peers; empty for all.</param>
    public void QueueInterruption(string finding, DateTimeOffset since, NodeName[] peers)
    {
        var interruption = new EncryptionInterrupted(finding, since, peers.Length > MaxAffectedPeers ? [] : [.. peers]);
        // While the journal can't be written, repeated interruptions are merged into one that has the earliest start and affects all peers.
        if (_unwritten.FindIndex(earlier => earlier.Finding == finding) is >= 0 and var index)
            _unwritten[index] = _unwritten[index] with { AffectedPeers = [] };
        else
            _unwritten.Add(interruption);
        Interruptions++;
        log.LogWarning("encryption: {Interruption}; the agent is repairing it", interruption.Summarize());
    }

    /// <summary>Tracks when strict mode took effect in the kernel, for the next write.</summary>
    public void TrackMode(EncryptionMode mode) => _strictSince = mode == EncryptionMode.Strict ? _strictSince ?? time.GetUtcNow() : null;

    /// <summary>Journals that a plan ends strict mode, or stops encrypting to some peers. Call it before the plan is applied.</summary>
    public Task<string?> WriteDowngradesAsync(EncryptionState plan) => plan.Mode == EncryptionMode.Strict ? Task.FromResult<string?>(null)
        : WriteAsync(state => state.WithoutSessions(peer => plan.SessionWith(peer) is null && projection.State.Tunnels.ContainsKey(peer)) with
        {
            Mode = state.Mode == EncryptionMode.Strict ? plan.Mode : state.Mode,
        });

    /// <summary>Journals the kernel's state.</summary>
    public async Task<string?> WriteAsync(EncryptionState applied)
    {
        while (_unwritten is [var interruption, ..])
        {
            if (await _writer.WriteAsync(_ => [interruption]) is { } fault)
                return fault;
            _unwritten.RemoveAt(0);
        }
        return await WriteAsync(_ => applied);
    }

    private Task<string?> WriteAsync(Func<EncryptionState, EncryptionState> next) => _writer.WriteAsync(state =>
        state.ChangesTo(next(state)).Select((change, index) =>
            index == 0 && change.Mode == EncryptionMode.Strict && state.Mode != change.Mode ? change with { StrictSince = _strictSince } : change));
}
