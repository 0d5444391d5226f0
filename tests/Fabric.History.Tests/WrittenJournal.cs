using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.TestSetup;

namespace Fabric.History.Tests;

/// <summary>Writes a node journal event by event. The agent's real flow plan derives the flows.</summary>
internal sealed class WrittenJournal : IAsyncDisposable
{
    private readonly DirectoryInfo? _folder;
    private readonly SqliteNodeJournal _journal;
    private readonly NodeName _node;
    private readonly Dictionary<PersistenceId, long> _heads = [];
    private readonly FlowPlan _plan = AgentTestOptions.NewFlowPlan();
    private readonly ProgrammedFlows _programmed = new();
    private long _commits;

    /// <param name="path">Null for a temporary file that is deleted on disposal.</param>
    public WrittenJournal(NodeName node, string? path = null)
    {
        _node = node;
        Path = path ?? System.IO.Path.Combine((_folder = Directory.CreateTempSubdirectory("fab-t")).FullName, "journal.db");
        _journal = SqliteNodeJournal.Open(Path);
    }

    public string Path { get; }

    public NodeState State { get; private set; } = NodeState.Initial;

    public long HeadOf(PersistenceId stream) => _heads.GetValueOrDefault(stream);

    /// <returns>A reference to the event, for use as the cause of later events.</returns>
    public async Task<Causation> HappenAsync(PersistenceId stream, DateTimeOffset at, IEvent e, Causation? cause = null, string? request = null,
        ObjectRef? about = null, (string Manifest, byte[] Payload)? stored = null)
    {
        var head = HeadOf(stream);
        var envelope = new EventEnvelope
        {
            Stream = stream,
            SequenceNr = head + 1,
            CommitId = new CommitId(_node.Value, 7, ++_commits),
            Hlc = new Hlc(at.ToUnixTimeMilliseconds(), 0),
            WallTime = at,
            Manifest = stored?.Manifest ?? NodeEvents.Catalog.ManifestOf(e),
            Correlation = request is null ? CorrelationId.None : new CorrelationId(request),
            Causation = cause,
            ObjectRef = about,
            Crc32C = 0,
            Payload = stored?.Payload ?? NodeEvents.Catalog.Encode(e),
        }.WithChecksum();
        ImmutableArray<InternedText> texts = [.. e is IInterningEvent i ? i.Texts.Select(t => new InternedText(t.Id, t.Text)) : []];
        if (await _journal.AppendAsync(new Append(stream, head, [envelope], Durability.Process, texts), CancellationToken.None)
            is not AppendOutcome.Appended)
            throw new InvalidOperationException($"{Path} did not take event {head + 1} of {stream}");
        _heads[stream] = head + 1;
        State = State.Apply(envelope with { Ordering = _journal.LastOrdering }, e);
        return new Causation(stream, head + 1);
    }

    /// <summary>Records the flow changes, if any, that bring the bridge to the desired state.</summary>
    public async Task ProgramAsync(DateTimeOffset at, Causation cause, string? request = null)
    {
        var change = _programmed.Diff(_plan.Compute(State));
        if (change.IsEmpty)
            return;
        _programmed.Confirm(change);
        await HappenAsync(FlowRecorder.Id(State.Bridge.Configured!.Bridge), at, new FlowEvent.FlowsChanged(
            [.. change.Removed.Select(f => f.Text.Id)], [.. change.Added.Select(f => f.Text.Id)], string.Join(", ", change.Owners),
            at.AddMilliseconds(-1), at)
        {
            Texts = [.. change.Added.Concat(change.Removed).Select(f => (f.Text.Id, f.Text.Text))],
        }, cause, request);
    }

    public ValueTask SaveSnapshotAsync(Snapshot snapshot) => _journal.SaveSnapshotAsync(snapshot, CancellationToken.None);

    public async ValueTask DisposeAsync()
    {
        await _journal.DisposeAsync();
        _folder?.Delete(recursive: true);
    }
}
