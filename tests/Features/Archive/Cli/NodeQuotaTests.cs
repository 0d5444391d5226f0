using System.Net;
using System.Security.Cryptography;
using System.Text.Json;
using Fabric.Actors;
using Fabric.Archive;
using Fabric.HistoryServer;
using Fabric.Messages;
using static Fabric.Cli.Tests.RunningServer;

namespace Fabric.Cli.Tests;

/// <summary>An archive of 1 MiB with five hours of the nodes a, b and c. A fourth node then uploads far too much.</summary>
[Trait("Feature", "archive")]
public sealed class NodeQuotaTests : IAsyncLifetime
{
    private const int QuietHours = 5;

    private static readonly string[] s_quietNodes = ["a", "b", "c"];

    private RunningServer _server = null!;

    public async Task InitializeAsync()
    {
        _server = await StartAsync(limits: new Retention(TimeSpan.FromDays(2), 1 << 20));
        _server.Now = SegmentId.HourOf(_server.Now).AddMinutes(90);
        foreach (var node in s_quietNodes)
        {
            for (var hour = 0; hour < QuietHours; hour++)
                await _server.UploadAsync(SegmentAt(_server.Now.AddHours(hour - 40), node));
        }
        await _server.MaintainAsync();
    }

    public async Task DisposeAsync() => await _server.DisposeAsync();

    [Fact]
    public async Task A_node_that_fills_the_archive_loses_only_its_own_oldest_hours()
    {
        for (var hour = -30; hour < 0; hour++)
        {
            await _server.UploadAsync(Large(SegmentId.HourOf(_server.Now).AddHours(hour), 40));
            await _server.MaintainAsync();
        }

        await MustKeepTheQuietNodesAsync();
        var kept = await ListAsync("loud");
        Assert.InRange(kept.Count, 15, 24);
        Assert.Equal(SegmentId.HourOf(_server.Now).AddHours(-1), kept[^1].From);
        var position = JsonSerializer.Deserialize(await _server.SendAsync($"{ArchiveRoutes.Position}?node=loud"), ArchiveJson.Default.UploadPosition)!;
        Assert.Equal(kept[0].From, position.AcceptsSince);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3600)]
    public async Task A_flood_between_two_passes_is_refused_and_others_still_upload(int secondsApart)
    {
        var refusal = await Assert.ThrowsAsync<ArchiveException>(async () =>
        {
            for (var i = 0; i < 30; i++)
                await _server.UploadAsync(Large(_server.Now.AddSeconds(-i * secondsApart), 100));
        });

        Assert.Equal(HttpStatusCode.InsufficientStorage, refusal.Status);
        Assert.Contains("the history of loud exceeds its quota of 1 MiB", refusal.Message, StringComparison.Ordinal);
        await _server.MaintainAsync();
        await MustKeepTheQuietNodesAsync();
        await _server.UploadAsync(SegmentAt(_server.Now, "a"));
    }

    [Fact]
    public void A_node_adds_a_limited_size_to_the_index_each_day()
    {
        var quota = new IndexQuota(new Retention(TimeSpan.FromDays(30), 1 << 20), _server);
        var loud = SegmentAt(_server.Now, "loud").Header with { AddedTerms = [.. Enumerable.Repeat($"pods/a/{new string('x', 200)}", 50_000)] };

        quota.Record(loud);

        Assert.Throws<ArchiveException>(() => quota.EnsureRoom(loud));
        quota.EnsureRoom(SegmentAt(_server.Now, "a").Header);
        _server.Now += TimeSpan.FromDays(1);
        quota.EnsureRoom(loud);
    }

    private static Segment Large(DateTimeOffset from, int kibibytes) =>
        SegmentOf(new SegmentId(new NodeName("loud"), from, from, from.AddSeconds(1)), RandomNumberGenerator.GetBytes(kibibytes << 10));

    private async Task MustKeepTheQuietNodesAsync()
    {
        foreach (var node in s_quietNodes)
            Assert.Equal(QuietHours, (await ListAsync(node)).Count);
    }

    private async Task<List<SegmentId>> ListAsync(string node) =>
        [.. (await _server.Get<SegmentCatalog>().ListAsync(new NodeName(node), null, null, default)).Segments.Select(segment => segment.Id)];
}
