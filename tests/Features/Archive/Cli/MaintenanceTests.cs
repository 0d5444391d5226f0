using System.Net;
using Fabric.Archive;
using Fabric.Archive.Agent;
using Fabric.HistoryServer;
using Fabric.Lab;
using Fabric.Messages;
using static Fabric.Cli.Tests.RunningServer;

namespace Fabric.Cli.Tests;

/// <summary>The server's background work: its failures and its memory.</summary>
[Trait("Feature", "archive")]
public sealed class MaintenanceTests : IAsyncLifetime
{
    private static readonly NodeName s_node = new("a");

    private RunningServer _server = null!;

    private DateTimeOffset LastHour => SegmentId.HourOf(_server.Now).AddHours(-1);

    public async Task InitializeAsync() => _server = await StartAsync();

    public async Task DisposeAsync() => await _server.DisposeAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_failing_retention_is_a_condition_and_a_metric_until_it_works_again(bool isExpected)
    {
        await _server.UploadAsync(SegmentAt(_server.Now.AddHours(-20)));
        _server.Now += TimeSpan.FromHours(6);
        _server.Store.FolderDeletionFailure = _ => isExpected ? new ArchiveException(HttpStatusCode.ServiceUnavailable, "denied") : new InvalidCastException("denied");

        await _server.MaintainAsync();
        Assert.True((await UploadAndReadConditionAsync()).IsTrue);
        await _server.MaintainAsync(ServerHealth.FailuresBeforeFault - 1);
        Assert.Equal(new("HistoryServerHealthy", false, "RetentionFailed", "the history server reports: old history is not deleted: denied"),
            await UploadAndReadConditionAsync());
        Assert.Contains("""fabric_history_server_maintenance_failing{task="retention"} 1""", await _server.ReadMetricsAsync(), StringComparison.Ordinal);

        _server.Store.FolderDeletionFailure = _ => null;
        await _server.MaintainAsync();
        Assert.True((await UploadAndReadConditionAsync()).IsTrue);
    }

    [Fact]
    public async Task A_short_clock_step_deletes_no_history()
    {
        await _server.UploadAsync(SegmentAt(LastHour));
        _server.ClockStep = TimeSpan.FromDays(30);
        await _server.MaintainAsync();
        _server.ClockStep = TimeSpan.Zero;

        Assert.Single(await _server.Get<SegmentCatalog>().ListHourAsync(s_node, LastHour, default));
        await _server.UploadAsync(SegmentAt(LastHour.AddHours(-1)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_server_that_starts_with_a_clock_that_is_ahead_deletes_history_only_after_a_day(bool hasStoredTime)
    {
        await _server.UploadAsync(SegmentAt(LastHour));
        if (!hasStoredTime)
            await _server.Store.DeleteAsync(["clock"], default);
        _server.ClockStep = TimeSpan.FromDays(30);
        var catalog = _server.Get<SegmentCatalog>();
        await NewRetention().EnforceAsync(default);
        await _server.Store.PutAsync(SegmentAt(_server.GetUtcNow()).Id.Key, [], default);

        var restarted = NewRetention();
        await restarted.EnforceAsync(default);
        Assert.Single(await catalog.ListHourAsync(s_node, LastHour, default));
        Assert.True(await restarted.ReadCutoffAsync(s_node, default) < LastHour);

        _server.Now += TimeSpan.FromDays(1);
        await restarted.EnforceAsync(default);
        Assert.Empty(await catalog.ListHourAsync(s_node, LastHour, default));

        ArchiveRetention NewRetention() => new(_server.Store, catalog, _server.Get<NodeIndex>(), new Actors.Retention(TimeSpan.FromDays(7), 1 << 20), _server);
    }

    [Fact]
    public async Task The_size_limit_holds_when_nothing_can_be_deleted_and_one_such_hour_does_not_block_the_others()
    {
        foreach (var hours in (int[])[5, 4, 3])
            await _server.UploadAsync(SegmentAt(_server.Now.AddHours(-hours), value: RandomBytes(400 << 10)));
        var denial = new ArchiveException(HttpStatusCode.ServiceUnavailable, "denied");
        _server.Store.FolderDeletionFailure = _ => denial;
        await _server.MaintainAsync();

        var refusal = await Assert.ThrowsAsync<ArchiveException>(() => _server.UploadAsync(SegmentAt(_server.Now)));
        Assert.EndsWith("the archive exceeds 1 MiB, and its oldest hours can't be deleted: denied", refusal.Message, StringComparison.Ordinal);

        _server.Store.FolderDeletionFailure = folder => folder == SegmentId.FolderOf(_server.Now.AddHours(-5)) ? denial : null;
        await _server.MaintainAsync();
        await _server.UploadAsync(SegmentAt(_server.Now));
    }

    [Fact]
    public async Task A_certificate_is_reported_before_it_expires()
    {
        LabHistoryCertificates.Create(_server.Folder, serverUntil: _server.Now.AddHours(1));
        await _server.MaintainAsync(ServerHealth.FailuresBeforeFault);

        var condition = await UploadAndReadConditionAsync();
        Assert.Equal("CertificateNeedsRenewal", condition.Reason);
        Assert.Contains(" expires on ", condition.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_strange_reason_is_replaced() =>
        Assert.Equal("Failing", ServerCondition.Parse([.. """{"faults": [{"reason": "a b", "message": "c"}]}"""u8])!.Condition.Reason);

    [Fact]
    public void A_merge_does_not_hold_unpacked_records_in_memory()
    {
        var value = new byte[32 << 20];
        Segment[] parts = [SegmentOf(PartId(0), value), SegmentOf(PartId(1), value)];

        var before = GC.GetAllocatedBytesForCurrentThread();
        var merged = Segment.TryMerge(parts);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 2 << 20);
        Assert.Equal([value.Length, value.Length], merged!.Records().Select(record => record.Value.Length));
    }

    [Fact]
    public async Task Parts_with_too_many_keys_or_bytes_are_merged_in_several_segments()
    {
        var longKey = new string('k', 60_000);
        for (var part = 0; part < 4; part++)
        {
            using var writer = new SegmentWriter();
            for (var record = 0; record < 100; record++)
                writer.Add($"{longKey}/{part}/{record}", "value"u8);
            await StoreAsync(writer.Finish(SegmentOf(PartId(part), []).Header));
        }
        await StoreAsync(SegmentOf(PartId(4), RandomBytes(17 << 20)));
        var before = _server.Store.ReadBytes;

        await _server.Get<SegmentMerger>().MergeAsync(s_node, LastHour, default);

        var stored = await _server.Get<SegmentCatalog>().ListHourAsync(s_node, LastHour, default);
        Assert.Equal([(0, 2), (2, 4), (4, 5)], stored.Select(segment => (segment.Id.From.Second, segment.Id.To.Second)).Order());
        Assert.InRange(_server.Store.ReadBytes - before, 0, 1 << 20);

        Task StoreAsync(Segment segment) => _server.Store.PutAsync(segment.Id.Key, segment.Bytes, default);
    }

    [Fact]
    public async Task An_upload_with_a_huge_header_is_refused()
    {
        var segment = SegmentOf(PartId(0), [], Enumerable.Range(0, 70_000).Select(number => $"pods/a/{number:d58}"));

        var refusal = await Assert.ThrowsAsync<ArchiveException>(() => _server.UploadAsync(segment));

        Assert.EndsWith("its header has more than 4 MiB", refusal.Message, StringComparison.Ordinal);
    }

    private static byte[] RandomBytes(int count)
    {
        var bytes = new byte[count];
        new Random(1).NextBytes(bytes);
        return bytes;
    }

    private SegmentId PartId(int second) => new(s_node, LastHour, LastHour.AddSeconds(second), LastHour.AddSeconds(second + 1));

    private async Task<Agent.Endpoints.NodeCondition> UploadAndReadConditionAsync() =>
        ServerCondition.Parse(await _server.UploadAsync(SegmentAt(_server.Now)))!.Condition;
}
