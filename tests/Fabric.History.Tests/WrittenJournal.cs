using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.TestSetup;

namespace Fabric.History.Tests;

/// <summary>A node's journal, written event by event; the agent's own plan says which flows follow.</summary>
internal sealed class WrittenJournal : IAsyncDisposable
{
    private readonly DirectoryInfo? _folder;
    private readonly SqliteNodeJournal _journal;
    private readonly NodeName _node;
    private readonly Dictionary<PersistenceId, long> _heads = [];
    private readonly FlowPlan _plan = AgentTestOptions.NewFlowPlan();
    private readonly ProgrammedFlows _programmed = new();
    private long _commits;

    /// <param name="path">Null: a file that is gone with this object.</param>
    public WrittenJournal(NodeName node, string? path = null)
    {
        _node = node;
        Path = path ?? System.IO.Path.Combine((_folder = Directory.CreateTempSubdirectory("fab-t")).FullName, "journal.db");
        _journal = SqliteNodeJournal.Open(Path);
    }

    public string Path { get; }

    /// <summary>The format whose forms of events are written.</summary>
    public int Level { get; init; } = FormatLevel.Newest;

    public NodeState State { get; private set; } = NodeState.Initial;

    public long HeadOf(PersistenceId stream) => _heads.GetValueOrDefault(stream);

    /// <returns>What follows from the event names this as its cause.</returns>
    public async Task<Causation> HappenAsync(PersistenceId stream, DateTimeOffset at, IEvent e, Causation? cause = null, string? request = null,
        ObjectRef? about = null)
    {
        var head = HeadOf(stream);
        var envelope = new EventEnvelope
        {
            Stream = stream,
            SequenceNr = head + 1,
            CommitId = new CommitId(_node.Value, 7, ++_commits),
            Hlc = new Hlc(at.ToUnixTimeMilliseconds(), 0),
            WallTime = at,
            Manifest = NodeEvents.Catalog.ManifestOf(e, Level),
            Correlation = request is null ? CorrelationId.None : new CorrelationId(request),
            Causation = cause,
            ObjectRef = about,
            Crc32C = 0,
            Payload = NodeEvents.Catalog.Encode(e, Level),
        }.Sealed();
        ImmutableArray<InternedText> texts = [.. e is IInterningEvent i ? i.Texts.Select(t => new InternedText(t.Id, t.Text)) : []];
        if (await _journal.AppendAsync(new Append(stream, head, [envelope], Durability.Process, texts), CancellationToken.None)
            is not AppendOutcome.Appended)
            throw new InvalidOperationException($"{Path} did not take event {head + 1} of {stream}");
        _heads[stream] = head + 1;
        State = State.Apply(envelope with { Ordering = _journal.LastOrdering }, e);
        return new Causation(stream, head + 1);
    }

    /// <summary>What the state asks for now is on the bridge, if that is not so already.</summary>
    public async Task ProgramAsync(DateTimeOffset at, Causation cause, string? request = null)
    {
        var change = _programmed.ChangeTo(_plan.For(State));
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
