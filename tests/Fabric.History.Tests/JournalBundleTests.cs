using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Node.Tests;
using Fabric.Services;
using Fabric.VirtualIps;

namespace Fabric.History.Tests;

public sealed class JournalBundleTests
{
    private static readonly CancellationToken s_none = CancellationToken.None;

    [Fact]
    public async Task A_bundle_replays_like_the_original_journal()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await using var original = await NodeHistory.OpenAsync(sample.Path, s_none);

        await using var imported = await RoundTripAsync(sample, original, null, null, null);

        Assert.Equal(original.Extent with { SizeBytes = 0 }, imported.Extent with { SizeBytes = 0 });
        await AssertSameStatesAsync(original, imported, 1);
    }

    [Theory]
    [InlineData(9, null)]
    [InlineData(null, 14)]
    [InlineData(7, 17)]
    public async Task A_range_has_the_state_at_its_beginning_and_whole_streams(int? since, int? until)
    {
        await using var sample = await SampleJournal.MakeAsync();
        await using var original = await NodeHistory.OpenAsync(sample.Path, s_none);

        await using var imported = await RoundTripAsync(sample, original, since, until, null);

        Assert.Equal((since ?? 1, until ?? original.Extent.LastOrdering), (imported.Extent.FirstOrdering, imported.Extent.LastOrdering));
        await AssertSameStatesAsync(original, imported, since ?? 1);
        await foreach (var e in original.ReadEventsAsync(1, until ?? long.MaxValue, s_none))
        {
            var numbers = new List<long>();
            await foreach (var other in imported.ReadStreamAsync(e.Envelope.Stream, 1, s_none))
                numbers.Add(other.Envelope.SequenceNr);
            Assert.Equal(e.Ordering >= (since ?? 1), numbers.Contains(e.Envelope.SequenceNr));
        }
    }

    [Fact]
    public async Task An_export_since_a_time_includes_the_state_at_that_time()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await using var original = await NodeHistory.OpenAsync(sample.Path, s_none);
        var (first, last) = (original.Extent.FirstTime!.Value, original.Extent.LastTime!.Value);
        Assert.Null(await JournalBundle.FindStartAsync(original, first, s_none));

        foreach (var time in (DateTimeOffset[])[first + (last - first) / 2, last.AddHours(1)])
        {
            var beginning = await JournalBundle.FindStartAsync(original, time, s_none);
            await using var imported = await RoundTripAsync(sample, original, beginning!.Ordering, null, null);

            Assert.True(imported.Extent.FirstOrdering > 1);
            Assert.True(await imported.FirstStateTimeAsync(s_none) <= time);
            var at = new EventBound(null, time);
            Assert.Equal((await original.StateAtAsync(at, s_none)).State.Ordering, (await imported.StateAtAsync(at, s_none)).State.Ordering);
        }
    }

    [Fact]
    public async Task A_redacted_bundle_has_no_original_names_or_addresses_and_still_replays()
    {
        await using var sample = await SampleJournal.MakeAsync();
        var cause = CookieCause.Of(Port.Id(SampleNode.Web));
        var flow = InternedText.Of($"cookie={new Cookie(FlowKind.Pod, (ulong)cause.Id)}, table=10, priority=200,ip,in_port=64,"
            + "dl_src=02:00:00:00:00:40,nw_src=10.244.1.3 actions=goto_table:20");
        await AppendFlowsAsync(sample, flow, cause);
        await sample.Node.HappenAsync(Port.Id(SampleNode.Nameless), "r3", 61_000, new PortEvent.DetachDelayed(
            3, "removal", "web-0 of default on node-b (10.244.2.7) is in the way of c0ffee, says 192.0.2.11"));
        await using var original = await NodeHistory.OpenAsync(sample.Path, s_none);

        await using var imported = await RoundTripAsync(sample, original, null, null, "secret");

        var bytes = File.ReadAllBytes(imported.Path);
        foreach (var name in (string[])["web-0", "default", "node-a", "node-b", "c0ffee", "4f1d3f3b0c5e", "10.244.1.", "10.244.2.", "192.0.2.",
                     "02:00:00:00:00:40", $"{cause.Id:x}"])
            Assert.True(bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(name)) < 0, $"{name} was not redacted");
        var (was, now) = ((await original.StateAtAsync((EventBound?)null, s_none)).State, (await imported.StateAtAsync((EventBound?)null, s_none)).State);
        Assert.Equal(was.Ports.Values.Select(p => p.Stage).Order(), now.Ports.Values.Select(p => p.Stage).Order());
        var block = Assert.Single(now.PodCidrs);
        Assert.All(now.Ports.Values.SelectMany(p => p.Addresses), a => Assert.True(block.Contains(a.Address)));
        Assert.True(now.Bridge.Configured!.ClusterCidrs[0].Contains(block));
        Assert.Equal(now.Ports.Keys.Order(), now.Pools.Values.Single().Allocator.Allocations.Keys.Order());
        // The cookie refers to the port's pseudonym, and the flow matches the port's redacted address.
        var web = now.Ports.Single(p => p.Value.Request!.Pod is not null);
        var text = Assert.Single(await imported.Journal.ReadTextsAsync([.. now.Flows.Programmed], s_none)).Value;
        Assert.Contains($"cookie={new Cookie(FlowKind.Pod, (ulong)CookieCause.Of(Port.Id(web.Key)).Id)},", text, StringComparison.Ordinal);
        Assert.Contains($"nw_src={web.Value.Addresses[0].Address} ", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_initial_snapshot_of_a_redacted_range_uses_the_same_pseudonyms()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await using var original = await NodeHistory.OpenAsync(sample.Path, s_none);
        await using var part = await RoundTripAsync(sample, original, 12, null, "secret");
        await using var all = await RoundTripAsync(sample, original, null, null, "secret");

        await AssertSameStatesAsync(all, part, 12);
        Assert.True(File.ReadAllBytes(part.Path).AsSpan().IndexOf("web-0"u8) < 0);
    }

    [Fact]
    public async Task Pseudonyms_are_stable_for_one_key_and_differ_between_keys()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await using var original = await NodeHistory.OpenAsync(sample.Path, s_none);
        await using var one = await RoundTripAsync(sample, original, null, null, "a");
        await using var again = await RoundTripAsync(sample, original, null, null, "a");
        await using var other = await RoundTripAsync(sample, original, null, null, "b");

        var states = new List<NodeState>();
        foreach (var history in (NodeHistory[])[one, again, other])
            states.Add((await history.StateAtAsync((EventBound?)null, s_none)).State);

        Assert.Equal(NodeStateSnapshot.Of(states[0]).Payload.ToArray(), NodeStateSnapshot.Of(states[1]).Payload.ToArray());
        Assert.Empty(states[0].Ports.Keys.Intersect(states[2].Ports.Keys));
    }

    [Fact]
    public async Task The_Service_journal_is_appended_and_earlier_releases_still_read_the_node_journal()
    {
        await using var sample = await SampleJournal.MakeAsync();
        var services = await WriteServicesAsync(sample);
        await using var original = await NodeHistory.OpenAsync(sample.Path, s_none);

        await using var imported = await RoundTripAsync(sample, original, null, null, null);
        Assert.Empty((await ServiceHistory.AtAsync(imported.Path, null, s_none)).State.ChangesSince(services));
        Assert.Empty(JournalCheck.Run(Path.Combine(Path.GetDirectoryName(imported.Path)!, ServiceHistory.Name), s_none).Findings);

        // Earlier releases unpack the whole bundle into one file.
        var bundle = sample.FileBeside("whole.gz");
        await JournalBundle.ExportAsync(original, bundle, null, null, null, s_none);
        var whole = sample.FileBeside("whole.db");
        await using (var from = new GZipStream(File.OpenRead(bundle), CompressionMode.Decompress))
        await using (var to = File.Create(whole))
            await from.CopyToAsync(to);
        Assert.True(new FileInfo(whole).Length > new FileInfo(imported.Path).Length);
        Assert.Empty(JournalCheck.Run(whole, s_none).Findings);
        await using var read = await NodeHistory.OpenAsync(whole, s_none);
        await AssertSameStatesAsync(original, read, 1);
    }

    [Fact]
    public async Task Redaction_replaces_Service_names_and_endpoint_addresses_consistently()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await WriteServicesAsync(sample);
        await using var original = await NodeHistory.OpenAsync(sample.Path, s_none);

        await using var imported = await RoundTripAsync(sample, original, null, null, "secret");

        var bytes = File.ReadAllBytes(Path.Combine(Path.GetDirectoryName(imported.Path)!, ServiceHistory.Name));
        foreach (var name in (string[])["shop", "default", "node-a", "10.244.1.", "10.96.0."])
            Assert.True(bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(name)) < 0, $"{name} was not redacted");
        var web = Assert.Single((await ServiceHistory.AtAsync(imported.Path, null, s_none)).State.Frontends);
        Assert.Equal((1u, Redaction.WithKey("secret").RedactLabel("http"), (ushort)80), (web.Id, web.PortName, web.Port));
        var pod = (await imported.StateAtAsync((EventBound?)null, s_none)).State.Ports.Values.Single(p => p.Request!.Pod is not null);
        Assert.Equal(new ServiceEndpoint(pod.Addresses[0].Address, 8080, EndpointUse.Cluster | EndpointUse.Local), Assert.Single(web.Endpoints));
    }

    [Fact]
    public async Task Redaction_replaces_the_owners_and_nodes_of_virtual_IPs()
    {
        await using var sample = await SampleJournal.MakeAsync();
        var (state, source) = (sample.Node.State, AddressAssignments.Id("fabric"));
        await sample.Journal.SaveSnapshotAsync(VirtualIpStreams.Addresses.ToSnapshot(
            new FollowedState<ClusterAddresses.State>(ClusterAddresses.Id("fabric"), 5, 0, SampleNode.Addresses), state.Ordering, state.Hlc), s_none);
        await sample.Journal.SaveSnapshotAsync(VirtualIpStreams.AddressAssignments.ToSnapshot(
            new FollowedState<AddressAssignments.State>(source, 4, 0, SampleNode.Places), state.Ordering, state.Hlc), s_none);
        var moved = new AssignmentEvent.AddressNodesChanged([new NodeName("node-x")], [], [new NodeName("node-c")]);
        using var payload = JsonDocument.Parse(ClusterEvents.Catalog.Encode(moved));
        await sample.Node.HappenAsync(ClusterObserver.Id(source), "-", 62_000, new ClusterEventObserved(
            source, 5, ClusterEvents.Catalog.ManifestOf(moved), state.Hlc, payload.RootElement.Clone(), moved.Describe()));
        await using var original = await NodeHistory.OpenAsync(sample.Path, s_none);

        await using var imported = await RoundTripAsync(sample, original, null, null, "secret");

        // Match whole words, because a pseudonym may start with one of these names.
        var text = Encoding.Latin1.GetString(File.ReadAllBytes(imported.Path));
        foreach (var name in (string[])["shop", "smtp", "node-a", "node-b", "node-c", "node-x", "192.0.2."])
            Assert.False(Regex.IsMatch(text, $@"{Regex.Escape(name)}\b"), $"{name} was not redacted");
        var was = await (await HistoricalResults.CreateAsync(original, null, s_none)).AddressesAsync(s_none);
        var now = await (await HistoricalResults.CreateAsync(imported, null, s_none)).AddressesAsync(s_none);
        Assert.Equal(was.Addresses.Select(a => (a.State, a.Assignment?.Node is null)).Order(),
            now.Addresses.Select(a => (a.State, a.Assignment?.Node is null)).Order());
        Assert.Equal(was.Nodes!.Value.Select(n => n.State).Order(), now.Nodes!.Value.Select(n => n.State).Order());
    }

    [Fact]
    public async Task An_invalid_bundle_is_rejected_and_leaves_no_files()
    {
        await using var sample = await SampleJournal.MakeAsync();
        var folder = sample.FileBeside("imported");

        var refused = await Assert.ThrowsAsync<HistoryException>(() => JournalBundle.UnpackAsync(sample.Path, folder, s_none));

        Assert.Contains("is not a bundle", refused.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(folder));

        // An existing Service journal would be mistaken for part of the bundle.
        var others = Path.Combine(folder, ServiceHistory.Name);
        await File.WriteAllTextAsync(others, "of another node");
        refused = await Assert.ThrowsAsync<HistoryException>(() => JournalBundle.UnpackAsync(sample.Path, folder, s_none));
        Assert.Contains($"{others} already exists", refused.Message, StringComparison.Ordinal);
        Assert.Equal("of another node", await File.ReadAllTextAsync(others));
    }

    [Theory]
    [InlineData(10)]
    [InlineData(50)]
    [InlineData(95)]
    public async Task A_truncated_bundle_is_rejected_and_leaves_no_files(int percent)
    {
        await using var sample = await SampleJournal.MakeAsync();
        await WriteServicesAsync(sample);
        var (bundle, folder) = (sample.FileBeside("truncated.gz"), sample.FileBeside("imported"));
        await using (var history = await NodeHistory.OpenAsync(sample.Path, s_none))
            await JournalBundle.ExportAsync(history, bundle, null, null, null, s_none);
        var bytes = await File.ReadAllBytesAsync(bundle);
        await File.WriteAllBytesAsync(bundle, bytes[..(bytes.Length * percent / 100)]);

        var refused = await Assert.ThrowsAsync<HistoryException>(() => JournalBundle.UnpackAsync(bundle, folder, s_none));

        Assert.StartsWith($"{bundle} is not a bundle, or is incomplete", refused.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(folder));
    }

    [Fact]
    public async Task A_support_bundle_is_recognized_where_a_journal_or_its_export_is_expected()
    {
        await using var sample = await SampleJournal.MakeAsync();
        var (bundle, folder) = (sample.FileBeside("support.tar.gz"), Directory.CreateDirectory(sample.FileBeside("support")).FullName);
        await using (var gzip = new GZipStream(File.Create(bundle), CompressionLevel.Fastest))
            await TarFile.CreateFromDirectoryAsync(folder, gzip, includeBaseDirectory: true);

        HistoryException[] refusals =
        [
            await Assert.ThrowsAsync<HistoryException>(() => NodeHistory.OpenAsync(bundle, s_none)),
            await Assert.ThrowsAsync<HistoryException>(() => JournalBundle.UnpackAsync(bundle, folder, s_none)),
        ];

        Assert.All(refusals, refusal => Assert.StartsWith($"{bundle} is a support bundle", refusal.Message, StringComparison.Ordinal));
    }

    /// <summary>Writes a Service that has two endpoints and then loses the remote one.</summary>
    private static async Task<ServiceState> WriteServicesAsync(SampleJournal sample)
    {
        var shop = new ServiceFrontend(1, "default", "shop", "http", PortRange.Tcp, 80, [ServiceAddress.Parse("10.96.0.10")], 0,
            [ServiceEndpoint.Parse("10.244.1.3:8080 local"), ServiceEndpoint.Parse("10.244.2.9:8080")]);
        ServicesChanged[] changes =
        [
            new("the cluster's Services have been read", [shop, shop with { Id = 2, PortName = "other", Port = 81 }], [], [])
            {
                Scope = ServiceScope.Pods, HasSynced = true,
            },
            new("EndpointSlice default/shop-x7x changed", [], [2], [new EndpointsChanged(1, [], [ServiceEndpoint.Parse("10.244.2.9:8080")])]),
        ];
        var state = ServiceState.Empty;
        await using var journal = SqliteNodeJournal.Open(sample.FileBeside(ServiceHistory.Name));
        foreach (var (i, change) in changes.Index())
        {
            var at = SampleNode.Start.AddSeconds(10 + i);
            var envelope = new EventEnvelope
            {
                Stream = ServiceEvents.Stream(new NodeName("node-a")), SequenceNr = i + 1, CommitId = new CommitId("node-a", 7, i + 1),
                Hlc = new Hlc(at.ToUnixTimeMilliseconds(), 0), WallTime = at, Manifest = ServiceEvents.Catalog.ManifestOf(change),
                Correlation = CorrelationId.None, Crc32C = 0, Payload = ServiceEvents.Catalog.Encode(change),
            }.WithChecksum();
            Assert.IsType<AppendOutcome.Appended>(await journal.AppendAsync(new Append(envelope.Stream, i, [envelope], Durability.Process, []), s_none));
            state = state.Apply(i + 1, change);
        }
        return state;
    }

    private static async Task<NodeHistory> RoundTripAsync(SampleJournal sample, NodeHistory original, long? since, long? until, string? secret)
    {
        var name = Guid.NewGuid().ToString("N");
        var bundle = sample.FileBeside($"{name}.gz");
        await JournalBundle.ExportAsync(original, bundle, since is { } s ? new EventBound(s, null) : null,
            until is { } u ? new EventBound(u, null) : null, secret is null ? null : Redaction.WithKey(secret), s_none);
        var path = await JournalBundle.UnpackAsync(bundle, sample.FileBeside(name), s_none);
        Assert.Empty(JournalCheck.Run(path, s_none).Findings);
        return await NodeHistory.OpenAsync(path, s_none);
    }

    private static async Task AssertSameStatesAsync(NodeHistory original, NodeHistory imported, long from)
    {
        for (var at = new EventBound(from, null); at.Ordering <= imported.Extent.LastOrdering; at = new EventBound(at.Ordering + 1, null))
        {
            var (one, other) = ((await original.StateAtAsync(at, s_none)).State, (await imported.StateAtAsync(at, s_none)).State);
            Assert.Equal(NodeStateSnapshot.Of(one).Payload.ToArray(), NodeStateSnapshot.Of(other).Payload.ToArray());
        }
    }

    private static async Task AppendFlowsAsync(SampleJournal sample, InternedText flow, CookieCause cause)
    {
        var e = new FlowEvent.FlowsChanged([], [flow.Id], $"{Port.Id(SampleNode.Web)}#5", SampleNode.Start, SampleNode.Start);
        var stream = FlowRecorder.Id("fab0");
        var envelope = new EventEnvelope
        {
            Stream = stream,
            SequenceNr = 1,
            CommitId = new CommitId("node-a", 7, 1000),
            Hlc = new Hlc(SampleNode.Start.AddMilliseconds(60_500).ToUnixTimeMilliseconds(), 0),
            WallTime = SampleNode.Start.AddMilliseconds(60_500),
            Manifest = NodeEvents.Catalog.ManifestOf(e),
            Correlation = CorrelationId.None,
            Crc32C = 0,
            Payload = NodeEvents.Catalog.Encode(e),
        }.WithChecksum();
        Assert.IsType<AppendOutcome.Appended>(await sample.Journal.AppendAsync(
            new Append(stream, 0, [envelope], Durability.Process, [flow, new InternedText(cause.Id, cause.Text)]), s_none));
    }
}
