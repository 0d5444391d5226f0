using System.Text;
using System.Text.Json;
using Fabric.Actors;
using Fabric.Archive;
using Fabric.CommandLine.Sources;
using Fabric.Diagnosis;
using Fabric.Entities;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.History.Tests;
using Fabric.History.Tests.Traffic;
using Fabric.HistoryServer;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

/// <summary>A written node and the server's parts on one clock. Each upload goes to a new receiver, as if to another replica.</summary>
internal sealed class ArchivedNodeRig : TimeProvider, IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");
    private readonly Queue<string> _pods = [];
    private NodeExporter? _export;
    private int _count, _installations, _evidenceNr;

    private ArchivedNodeRig(IObjectStore store, Retention limits)
    {
        Store = new FaultyStore(store);
        (Catalog, Index) = (new SegmentCatalog(Store, this), new NodeIndex(Store));
        (Retention, Merger) = (new ArchiveRetention(Store, Catalog, Index, limits, this), new SegmentMerger(Store, Catalog));
    }

    public WrittenClock Clock { get; } = new();

    public WrittenNode Node { get; private set; } = null!;

    public int MaxSegmentBytes { get; set; } = Segment.MaxBytes;

    public int LargestUpload { get; private set; }

    public FaultyStore Store { get; }

    public SegmentCatalog Catalog { get; }

    public NodeIndex Index { get; }

    public ArchiveRetention Retention { get; }

    public SegmentMerger Merger { get; }

    public static async Task<ArchivedNodeRig> StartAsync(IObjectStore store, Retention? limits = null)
    {
        var rig = new ArchivedNodeRig(store, limits ?? new Retention(TimeSpan.FromDays(30), 1 << 30));
        await rig.InstallAsync();
        return rig;
    }

    /// <summary>The answers to all kinds of questions about a time range, as text.</summary>
    public static async Task<string> DescribeAsync(string journal, DateTimeOffset since, DateTimeOffset until)
    {
        await using var history = await NodeHistory.OpenAsync(journal, default);
        var (first, last) =
            (await history.StateAtAsync(new EventBound(null, since), default), await history.StateAtAsync(new EventBound(null, until), default));
        var events = await history.ReadEnvelopesAsync(first.Moment.Ordering, last.Moment.Ordering, default).ToListAsync();
        var flows = await history.Journal.ReadTextsAsync([.. ReferencedTextIds.Of(first.State).Union(ReferencedTextIds.Of(last.State))], default);
        var traffic = TrafficReader.Read(TrafficFile.PathForJournal(journal), new NodeName("n"), new TrafficQuery(since, until, TrafficFilter.All), default);
        return string.Join('\n',
        [
            .. new[] { first, last }.Select(past => Encoding.UTF8.GetString(NodeStateSnapshot.Of(past.State).Payload.Span)),
            .. events.Select(e => $"{e.Ordering} {e.Checksum()}"), .. flows.Values.Order(StringComparer.Ordinal),
            JsonSerializer.Serialize(traffic, TrafficJson.Default.TrafficResult), await AskAsync(EvidenceRoutes.Node), await AskAsync(EvidenceRoutes.Attempts),
        ]);

        async Task<string> AskAsync<T>(EvidenceRoute<T> route) =>
            JsonSerializer.Serialize(await route.ReadAsync(journal, new EvidenceQuery(since, until), default), route.Json);
    }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Clock.Now.UtcTicks;

    public override DateTimeOffset GetUtcNow() => Clock.Now;

    public async Task InstallAsync()
    {
        if (_installations++ > 0)
            await Node.DisposeAsync();
        (Node, _export, _evidenceNr) = (await WrittenNode.MakeAsync(1, Clock), null, 0);
        _pods.Clear();
    }

    /// <summary>A pod comes and an old one goes, an object changes, and connections are recorded, one of them late. Then time passes.</summary>
    public async Task LiveAsync(TimeSpan time)
    {
        _pods.Enqueue($"shop/web-{++_count}");
        await Node.AttachAsync(_pods.Last());
        if (_pods.Count > 2)
            await Node.DetachAsync(_pods.Dequeue());
        var change = new ObjectChange(Clock.Now, $"Service shop/s{_count}", ObjectChange.Created, [], "helm");
        await WrittenFeatureJournal.AppendAsync(
            EvidenceJournal.Instance, Node, ++_evidenceNr, Clock.Next(), EvidenceRecorded.Empty with { Changes = [change] });
        var (now, late, denied) = (Clock.Now, Clock.Now.AddSeconds(-70), Flows.Direct with { Ingress = Flows.Denial });
        using (var writer = TrafficWriter.Open(TrafficFile.PathForJournal(Node.Path)))
        {
            var outcomes = TrafficOutcomes.Of(TrafficOutcome.Unanswered, new OutcomeCount(_count, late, late));
            writer.Write(
                [Flows.Record(denied, at: now), Flows.Record(Flows.Direct, _count + 1, at: late) with { Outcomes = outcomes }],
                [new TrafficLoss(Node.Name, TrafficLossKind.Events, now, now, 1)], now);
        }
        Clock.Pass(time);
    }

    /// <summary>Lives and uploads in steps of 20 minutes.</summary>
    public async Task RunAsync(int hours)
    {
        for (var step = 0; step < 3 * hours; step++)
        {
            await LiveAsync(TimeSpan.FromMinutes(20));
            Assert.Null(await UploadAsync());
        }
    }

    /// <returns>Null on success.</returns>
    public async Task<ArchiveException?> UploadAsync()
    {
        var receiver = new SegmentReceiver(Store, Catalog, Index, Retention, this);
        try
        {
            _export ??= new NodeExporter(Node.Name, Node.Path, await receiver.ReadPositionAsync(Node.Name, default)) { MaxSegmentBytes = MaxSegmentBytes };
            while (await _export.ReadNextAsync(new NodeIdentity($"uid-{_installations}", [Node.Vtep], [Node.PodCidr]), Clock.Now, default) is { } segment)
            {
                LargestUpload = Math.Max(LargestUpload, segment.Bytes.Length);
                await receiver.StoreAsync(segment, default);
                if (SegmentMerger.IsDue(segment.Id))
                    await Merger.MergeAsync(Node.Name, segment.Id.From, default);
            }
            return null;
        }
        catch (ArchiveException e)
        {
            _export = null;
            return e;
        }
    }

    public Task<RestoredNode> RestoreAsync(DateTimeOffset? since = null, DateTimeOffset? until = null, long maxBytes = 1 << 30) =>
        new RangeRestore(Catalog, new HistoryRange(since, until)) { MaxBytes = maxBytes }
            .RestoreAsync(Node.Name, Path.Combine(_folder.FullName, $"{Guid.NewGuid()}"), default);

    public async Task MustEqualOriginalAsync(DateTimeOffset since, DateTimeOffset until)
    {
        var restored = await RestoreAsync(since, until);
        Assert.Empty(restored.JournalGaps);
        Assert.Equal(await DescribeAsync(Node.Path, since, until), await DescribeAsync(restored.Journal, since, until));
    }

    public async ValueTask DisposeAsync()
    {
        await Node.DisposeAsync();
        Store.Dispose();
        _folder.Delete(recursive: true);
    }
}
