using Fabric.Actors;
using Fabric.History;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.Node.Tests.Services;

[Trait("Feature", "services")]
public sealed class ServiceJournalTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("fabric-services").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    [Trait("Tier", "release")]
    public async Task It_keeps_to_a_tenth_of_the_journals_size_and_knows_every_moment_that_it_has()
    {
        var time = new PassingTime();
        var options = ServiceNode.Options with { JournalRetention = new Retention(TimeSpan.FromDays(7), 20 << 20) };
        var path = Path.Combine(_directory, ServiceHistory.Name);
        var state = ServiceState.Empty.With(
            [.. Enumerable.Range(1, 1000).Select(id => Frontend((uint)id, 0))], []).With(ServiceScope.Pods, hasSynced: true);
        var moments = new Queue<(DateTimeOffset At, ServiceState State)>();
        await ServiceNode.WithJournalAsync(SqliteNodeJournal.Open(path), options, time, async journal =>
        {
            for (var step = 1; step <= 250; step++)
            {
                time.Passed += TimeSpan.FromSeconds(1);
                state = state.With([.. Enumerable.Range(0, 400).Select(i => Frontend((uint)((step * 400 + i) % 1000 + 1), step))], []);
                Assert.Null(await journal.WriteAsync(state, "EndpointSlices changed", default));
                moments.Enqueue((time.GetUtcNow(), state));
                if (moments.Count > 20)
                    moments.Dequeue();
            }
        });
        // The next agent's recorder recovers from the snapshot that compaction has left, and continues the stream.
        await ServiceNode.WithJournalAsync(SqliteNodeJournal.Open(path), options, time, async journal =>
        {
            var last = journal.State.SequenceNr;
            time.Passed += TimeSpan.FromSeconds(1);
            Assert.Null(await journal.WriteAsync(state.With([], [1]), "a Service was deleted", default));
            Assert.Equal((last + 1, null), (journal.State.SequenceNr, journal.State.Find(1)));
        });
        // One snapshot and what came after it may be on top.
        Assert.InRange(new FileInfo(path).Length, 1 << 20, 4 << 20);
        foreach (var (at, then) in moments)
            Assert.Empty((await ServiceHistory.AtAsync(Path.Combine(_directory, "journal.db"), at, default)).State.ChangesSince(then));
        var fault = await Assert.ThrowsAsync<HistoryException>(
            () => ServiceHistory.AtAsync(Path.Combine(_directory, "journal.db"), time.GetUtcNow().AddMinutes(-4), default));
        Assert.Contains(path, fault.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    [Trait("Tier", "release")]
    public async Task A_clock_step_expires_no_history(int restarts)
    {
        var time = new PassingTime();
        var (path, state) = (Path.Combine(_directory, ServiceHistory.Name), ServiceState.Empty.With(ServiceScope.Pods, hasSynced: true));
        for (var run = 0; run <= restarts; run++)
        {
            await ServiceNode.WithJournalAsync(SqliteNodeJournal.Open(path), ServiceNode.Options, time, async journal =>
            {
                Assert.Null(await journal.WriteAsync(state, "synced", default));
                time.Offset = TimeSpan.FromDays(30);
                // Enough for a snapshot, after which the journal is compacted.
                for (var step = 1; step <= 30 && (restarts == 0 || run > 0); step++)
                {
                    state = state.With([.. Enumerable.Range(1, 1000).Select(id => Frontend((uint)id, step))], []);
                    Assert.Null(await journal.WriteAsync(state, "EndpointSlices changed", default));
                }
            });
        }

        await using var file = SqliteNodeJournal.Open(path);
        var summary = await file.SummarizeAsync(default);
        Assert.Equal((true, 1L), (summary.Retention is not null, (await file.ReadExtentAsync(default)).FirstOrdering));
    }

    private static ServiceFrontend Frontend(uint id, int step) => new(
        id, "shop", $"s{id}", "http", PortRange.Tcp, 80, [new ServiceAddress(IpAddress.V4(0x0a600000 + id))], 0,
        [new ServiceEndpoint(IpAddress.V4(0x0af40000 + (uint)step), 8080)]);

    private sealed class PassingTime : TimeProvider
    {
        public TimeSpan Passed { get; set; }

        public TimeSpan Offset { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Passed.Ticks;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddYears(56) + Passed + Offset;
    }
}
