using System.Net;
using Fabric.Actors;
using Fabric.Archive;
using Fabric.Diagnosis;
using Fabric.FlowRecords;
using Fabric.History.Tests;
using Fabric.History.Tests.Traffic;
using Fabric.HistoryServer;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

/// <summary>What the archive promises on every kind of storage. The node's history begins at 02:00.</summary>
public abstract class ArchiveContract
{
    [SkippableTheory]
    [InlineData(1, 0.0)]
    [InlineData(2, 0.1)]
    [InlineData(3, 0.3)]
    [Trait("Tier", "release")]
    public async Task Every_range_reads_as_from_the_nodes_own_files_whichever_writes_fail(int seed, double failures)
    {
        await using var rig = await ArchivedNodeRig.StartAsync(NewStore());
        var random = new Random(seed);
        rig.Store.Fails = () => random.NextDouble() < failures;
        while (rig.Clock.Now < At(200))
        {
            await rig.LiveAsync(TimeSpan.FromSeconds(random.Next(4) == 0 ? random.Next(3000) : random.Next(1, 40)));
            await rig.UploadAsync();
        }
        rig.Store.Fails = null;
        Assert.Null(await rig.UploadAsync());

        await rig.MustEqualOriginalAsync(At(1), At(200));
        foreach (var from in Enumerable.Range(0, 8).Select(_ => random.Next(1, 199)))
            await rig.MustEqualOriginalAsync(At(from), At(random.Next(from + 1, 200)));
    }

    [SkippableFact]
    public async Task Storage_that_was_away_or_emptied_gets_everything_again()
    {
        await using var rig = await ArchivedNodeRig.StartAsync(NewStore());
        await rig.RunAsync(hours: 1);
        rig.Store.Fails = () => true;
        await rig.LiveAsync(TimeSpan.FromHours(1));
        Assert.NotNull(await rig.UploadAsync());
        rig.Store.Fails = null;
        await rig.RunAsync(hours: 1);
        await rig.MustEqualOriginalAsync(At(1), At(180));

        await rig.Store.DeleteFolderAsync(SegmentId.Folder, default);
        await rig.LiveAsync(TimeSpan.FromMinutes(1));
        Assert.Equal(HttpStatusCode.Conflict, (await rig.UploadAsync())?.Status);
        Assert.Null(await rig.UploadAsync());
        await rig.MustEqualOriginalAsync(At(1), At(180));
    }

    [SkippableFact]
    public async Task A_damaged_segment_costs_only_its_hour_and_is_named()
    {
        await using var rig = await ArchivedNodeRig.StartAsync(NewStore());
        await rig.RunAsync(hours: 3);
        var key = Assert.Single(await rig.Catalog.ListHourAsync(rig.Node.Name, At(60), default)).Id.Key;
        var bytes = (await rig.Store.GetAsync(key, default))!;
        bytes[bytes.Length / 2] ^= 1;
        await rig.Store.PutAsync(key, bytes, default);

        Assert.Equal($"its history from 2026-05-04T03:00:00.000Z to 2026-05-04T04:00:00.000Z is missing: {key} can't be read, because it does not match its checksum",
            Assert.Single((await rig.RestoreAsync()).Gaps).Text);
        await rig.MustEqualOriginalAsync(At(1), At(55));
        await rig.MustEqualOriginalAsync(At(126), At(180));
    }

    [SkippableFact]
    public async Task A_reinstalled_node_keeps_its_earlier_history()
    {
        await using var rig = await ArchivedNodeRig.StartAsync(NewStore());
        await rig.RunAsync(hours: 1);
        var before = await ArchivedNodeRig.DescribeAsync(rig.Node.Path, At(1), At(59));
        rig.Clock.Pass(TimeSpan.FromMinutes(10));
        await rig.InstallAsync();
        await rig.RunAsync(hours: 1);

        var both = await rig.RestoreAsync();
        Assert.Collection(both.JournalGaps, gap => Assert.Matches("T03:00:.* to .*T03:10:.*it was reinstalled", gap.Text),
            gap => Assert.Matches("--until", gap.Text));
        var denials =
            TrafficReader.Read(TrafficFile.PathForJournal(both.Journal), Flows.A, new TrafficQuery(At(0), null, TrafficFilter.All), default).Records[0];
        Assert.Equal(6, denials.Counts.Connections);
        Assert.Equal(before, await ArchivedNodeRig.DescribeAsync((await rig.RestoreAsync(At(1), At(59))).Journal, At(1), At(59)));
    }

    [SkippableFact]
    public async Task A_damaged_file_of_the_node_does_not_stop_the_others()
    {
        await using var rig = await ArchivedNodeRig.StartAsync(NewStore());
        await rig.RunAsync(hours: 1);
        await File.WriteAllTextAsync(EvidenceJournal.Instance.SiblingPath(rig.Node.Path), "no journal");
        await rig.Node.AttachAsync("shop/late");
        rig.Clock.Pass(TimeSpan.FromMinutes(1));

        Assert.Null(await rig.UploadAsync());
        Assert.Contains("its evidence.db was damaged", Assert.Single((await rig.RestoreAsync()).Gaps).Text, StringComparison.Ordinal);
        Assert.Single((await rig.Index.SearchAsync(IndexTerms.OfPod("shop", "late"), null, null, default)).Nodes);
    }

    [SkippableFact]
    public async Task A_merge_during_a_question_loses_nothing()
    {
        await using var rig = await ArchivedNodeRig.StartAsync(NewStore());
        for (var minute = 0; minute < 3; minute++)
        {
            await rig.LiveAsync(TimeSpan.FromMinutes(1));
            Assert.Null(await rig.UploadAsync());
        }
        rig.Store.BeforeGet = () => rig.Merger.MergeAsync(rig.Node.Name, At(0), default);

        await rig.MustEqualOriginalAsync(At(1), At(3));
        Assert.Single(await rig.Catalog.ListHourAsync(rig.Node.Name, At(0), default));
    }

    [SkippableFact]
    public async Task Old_hours_are_deleted_and_answers_say_so()
    {
        await using var rig = await ArchivedNodeRig.StartAsync(NewStore(), new Retention(TimeSpan.FromHours(2), 1 << 30));
        await rig.RunAsync(hours: 4);
        await rig.Retention.EnforceAsync(default);

        Assert.Equal("its history before 2026-05-04T04:00:00.000Z is no longer kept", Assert.Single((await rig.RestoreAsync(At(1))).Gaps).Text);
        await rig.MustEqualOriginalAsync(At(126), At(240));
        var newest = (await rig.Catalog.ListHourAsync(rig.Node.Name, At(240), default)).Sum(segment => segment.SizeBytes);
        Assert.Matches("before 2026-05-04T06:00.*narrow the time range", Assert.Single((await rig.RestoreAsync(At(126), maxBytes: newest)).Gaps).Text);
    }

    [SkippableFact]
    public async Task The_size_limit_deletes_the_oldest_hours_and_then_refuses_uploads()
    {
        await using var rig = await ArchivedNodeRig.StartAsync(NewStore(), new Retention(TimeSpan.FromDays(1), 1));
        await rig.RunAsync(hours: 2);
        await rig.Retention.EnforceAsync(default);
        await rig.LiveAsync(TimeSpan.FromMinutes(1));

        Assert.Equal(At(120), rig.Retention.Oldest);
        Assert.Equal(HttpStatusCode.InsufficientStorage, (await rig.UploadAsync())?.Status);
    }

    [SkippableFact]
    public async Task The_index_has_each_days_pods_and_can_be_rebuilt()
    {
        await using var rig = await ArchivedNodeRig.StartAsync(NewStore());
        await rig.RunAsync(hours: 1);
        rig.Clock.Pass(TimeSpan.FromHours(21));
        Assert.Null(await rig.UploadAsync());
        var address = rig.Node.State.Ports.Values.SelectMany(port => port.Addresses).Last().Address;

        Assert.Equal([1, 0, 1, 0, 1], await SearchAsync());
        await rig.Store.DeleteFolderAsync("index/", default);
        Assert.Equal([0, 0, 0, 0, 0], await SearchAsync());
        await rig.Index.RebuildAsync(rig.Catalog, _ => { }, default);
        Assert.Equal([1, 0, 1, 0, 1], await SearchAsync());

        async Task<List<int>> SearchAsync() =>
        [
            await CountAsync("pods/shop/web-1=", null), await CountAsync("pods/shop/web-1=", rig.Clock.Now), await CountAsync("pods/shop/web", rig.Clock.Now),
            await CountAsync("pods/shop/web=", null), await CountAsync($"{IndexTerms.OfAddress(address)}=", null),
        ];

        async Task<int> CountAsync(string prefix, DateTimeOffset? since) => (await rig.Index.SearchAsync(prefix, since, null, default)).Nodes.Length;
    }

    [SkippableFact]
    public async Task The_index_takes_the_longest_and_the_strangest_names()
    {
        using var store = NewStore();
        var (index, node) = (new NodeIndex(store), new NodeName(string.Join('.', Enumerable.Repeat('n', 127)).Insert(0, "x")[..252]));
        var term = IndexTerms.OfPod("..", $"../{new string('ä', 250)}");
        await index.AddAsync(HeaderOf(node, [term]), false, default);

        Assert.True(IndexTerms.IsValid(term));
        Assert.Equal(node, Assert.Single((await index.SearchAsync(term, null, null, default)).Nodes));

        // The same as the bounds of a pack.
        await index.AddAsync(HeaderOf(node, Enumerable.Range(0, 200).Select(number => IndexTerms.OfPod(new string('z', 63), $"{number:d58}"))), false, default);
        await index.AddAsync(HeaderOf(node, Enumerable.Range(0, NodeIndex.MaxSingleEntries).Select(number => $"pods/z/{number}")), false, default);
        await index.PackAsync(allDays: false, default);
        Assert.Single(await store.ListAsync("index/", default).ToListAsync());
        foreach (var prefix in (string[])[term, $"{IndexTerms.OfPod(new string('z', 63), $"{199:d58}")}="])
            Assert.Equal(node, Assert.Single((await index.SearchAsync(prefix, null, null, default)).Nodes));
    }

    [SkippableTheory]
    [InlineData(1, 0.0)]
    [InlineData(2, 0.1)]
    [Trait("Tier", "release")]
    public async Task The_index_keeps_every_entry_in_few_objects_whichever_writes_fail_and_while_two_replicas_pack(int seed, double failures)
    {
        using var store = new FaultyStore(NewStore());
        var (random, index, other, known) = (new Random(seed), new NodeIndex(store), new NodeIndex(store), new List<(string Term, NodeName Node)>());
        for (var round = 0; round < 25; round++)
        {
            var node = new NodeName($"node-{random.Next(20)}");
            var terms = Enumerable.Range(0, random.Next(2) == 0 ? 60 : 3000)
                .Select(_ => random.Next(4) == 0 ? $"addresses/10_1_{random.Next(99)}" : $"pods/team-{random.Next(9)}/job-{random.Next(99_999)}").ToList();
            await index.AddAsync(HeaderOf(node, terms), false, default);
            known.AddRange(terms.Select(term => (term, node)));

            store.Fails = () => random.NextDouble() < failures;
            store.BeforeGet = random.Next(2) == 0 ? () => other.PackAsync(allDays: true, default) : null;
            Assert.True(await Record.ExceptionAsync(() => index.PackAsync(allDays: false, default)) is null or ArchiveException);
            // This one packs during a search.
            (store.Fails, store.BeforeGet) = (null, random.Next(2) == 0 ? () => other.PackAsync(allDays: true, default) : null);
            var sample = known[random.Next(known.Count)].Term;
            foreach (var prefix in (string[])[$"{sample}=", sample[..^1]])
            {
                var expected = known.Where(entry => $"{entry.Term}=".StartsWith(prefix, StringComparison.Ordinal)).Select(entry => entry.Node).Distinct();
                Assert.Equal(expected.Order(), (await index.SearchAsync(prefix, null, null, default)).Nodes);
            }
            store.BeforeGet = null;
        }

        await index.PackAsync(allDays: true, default);
        var packs = await IndexPack.ListAsync(store, "index/2026-05-04/", default);
        var packed = await SegmentCatalog.CollectAsync(packs, async pack => (await pack.ReadAsync(store, "", default))!);
        var singles = await store.ListAsync("index/", default).Select(found => found.Key).Except(packs.Select(pack => pack.Key).ToAsyncEnumerable()).ToListAsync();
        Assert.Equal(known.Select(entry => $"{entry.Term}={entry.Node}").ToHashSet(), [.. packed, .. singles.Select(key => key["index/2026-05-04/".Length..])]);
        Assert.InRange(packs.Count, 3, 10);
        Assert.InRange(singles.Count, 0, NodeIndex.MaxSingleEntries);
    }

    [SkippableFact]
    public async Task A_damaged_pack_is_an_error_and_not_a_missing_pod_until_the_index_is_rebuilt()
    {
        await using var rig = await ArchivedNodeRig.StartAsync(NewStore());
        var segment = RunningServer.SegmentOf(new SegmentId(rig.Node.Name, At(0), At(0), At(1)), [], Enumerable.Range(0, 200).Select(job => $"pods/ci/job-{job}"));
        await new SegmentReceiver(rig.Store, rig.Catalog, rig.Index, rig.Retention, rig).StoreAsync(segment, default);
        var key = (await rig.Store.ListAsync("index/", default).SingleAsync()).Key;
        await rig.Store.PutAsync(key, (await rig.Store.GetAsync(key, default))![..^40], default);

        var failure = await Assert.ThrowsAsync<ArchiveException>(() => rig.Index.SearchAsync("pods/ci/job-99=", null, null, default));
        Assert.Equal($"{key} is damaged: run 'fabric-history reindex'", failure.Message);
        await rig.Index.RebuildAsync(rig.Catalog, _ => { }, default);
        Assert.Single((await rig.Index.SearchAsync("pods/ci/job-99=", null, null, default)).Nodes);
    }

    [SkippableFact]
    public async Task Lists_and_deletions_go_beyond_one_page()
    {
        using var store = NewStore();
        await Parallel.ForAsync(0, 1005, async (i, token) => await store.PutAsync($"a/b/{i}", [], token));
        await store.PutAsync("a/bc/1", [1, 2], default);

        Assert.Equal(1005, await store.ListAsync("a/b/", default).CountAsync());
        Assert.Equal(["b", "bc"], (await store.ListFoldersAsync("a/", default)).Order());
        await store.DeleteFolderAsync("a/b/", default);
        await store.DeleteAsync(["a/b/1"], default);
        Assert.Equal(new StoredObject("a/bc/1", 2), await store.ListAsync("a/b", default).SingleAsync());
        Assert.Null(await store.GetAsync("a/b/1", default));
    }

    /// <summary>An empty one.</summary>
    private protected abstract IObjectStore NewStore();

    private static SegmentHeader HeaderOf(NodeName node, IEnumerable<string> addedTerms) =>
        new(new SegmentId(node, At(0), At(0), At(1)), new("uid", [], []), [], false, [], [.. addedTerms], []);

    private static DateTimeOffset At(int minute) => WrittenNode.Start.AddMinutes(minute);
}
