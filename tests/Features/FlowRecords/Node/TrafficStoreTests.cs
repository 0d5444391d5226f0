using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Actors;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.Messages;
using Fabric.Policy;
using Microsoft.Extensions.Logging.Abstractions;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Node.Tests.Traffic;

/// <summary>What a full file, a wrong clock and a damaged file cost, and that each loss is reported.</summary>
[Trait("Feature", "flow-records")]
public sealed class TrafficStoreTests : IDisposable
{
    private const long Limit = 1 << 20;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");
    private readonly SteppedTime _time = new(Noon);
    private TrafficStore _store;

    public TrafficStoreTests()
    {
        _store = NewStore();
        Write(Direct);
    }

    private DateTimeOffset Now => _time.GetUtcNow();

    public void Dispose()
    {
        _store.Dispose();
        _folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData("10.244.1.9", "10.244.2.7", true)]
    [InlineData("fd00:1::9", "fd00:2::7", false)]
    public void A_scan_costs_only_the_scanners_records(string source, string target, bool isRefused)
    {
        var scan = new TrafficFlow(Pod("scanner-1", source, A), Pod("db-0", target, B), PortRange.Tcp, 1);
        Write(scan);
        Pass(TimeSpan.FromHours(3));

        Fill(port => Record(scan with { Port = (ushort)port }, at: Now) with { Outcomes = isRefused ? Refusal() : default });

        var all = Read(Noon);
        Assert.Contains(all.Records, record => record.Flow == Direct);
        // A scanner's own connections outlast its failed attempts.
        Assert.Equal(isRefused, all.Records.Any(record => record.Flow == scan));
        var loss = Assert.Single(all.Losses);
        Assert.Equal((TrafficLossCause.Size, !isRefused, 6002L), (loss.Cause, loss.MayHideConnections, all.Records.Length + loss.Count));
        Assert.Equal((isRefused ? Now : Noon, Now), (loss.First, loss.Last));
    }

    [Fact]
    public void Room_is_made_in_bounded_steps_and_what_is_written_between_them_stays()
    {
        var scan = Direct with { Source = Pod("scanner-1", "10.244.1.9", A, "tenant") };
        _store.Write([.. Enumerable.Range(1, 12_000).Select(port => Record(scan with { Port = (ushort)port }, at: Now))], [], isLast: false);
        _time.Passed += TimeSpan.FromHours(1);

        var (steps, deleted, onlyLosses) = (0, 0L, new TrafficQuery(Noon, null, TrafficFilter.All) { Limit = 0 });
        do
        {
            steps++;
            _store.Write([Record(Direct with { Port = (ushort)steps }, at: Now), Record(scan with { Port = (ushort)steps }, at: Now)], [], isLast: false);
            var lost = TrafficReader.Read(_store.Path, A, onlyLosses, default).Losses.Sum(loss => loss.Count);
            Assert.InRange(lost - deleted, 0, 2 * TrafficTrimmer.RowsPerStep);
            deleted = lost;
        }
        while (_store.NeedsTrimming);

        var all = Read(Noon);
        Assert.Equal(steps + 1, all.Records.Count(record => record.Flow.Source == Direct.Source));
        Assert.Equal(12_001 + 2 * steps, all.Records.Sum(record => record.Counts.Connections) + deleted);
        Assert.InRange(all.Records.Length, 500, 3000);
    }

    [Fact]
    public void A_loss_counts_only_for_changes_in_the_namespaces_of_the_lost_connections()
    {
        var scan = new TrafficFlow(Pod("scanner-1", "10.244.1.9", A, "tenant"), Pod("vault-0", "10.244.2.7", B, "bank"), PortRange.Tcp, 1);
        Fill(port => Record(scan with { Port = (ushort)port }, at: Now));

        Assert.Equal((1, 1, 0, 1), (LossesIn(["tenant"]), LossesIn(["bank"]), LossesIn([Direct.Source.Namespace!]), LossesIn(null)));

        var copy = Path.Combine(_folder.FullName, "copy.db");
        TrafficCopy.Write(_store.Path, copy, Noon, null);
        Assert.Equal(Read(Noon).Losses.Single(), TrafficReader.Read(copy, A, new TrafficQuery(Noon, null, TrafficFilter.All), default).Losses.Single());

        int LossesIn(ImmutableHashSet<string>? namespaces) => Fabric.WhatIf.RequestReader
            .Read(_store.Path, A, new Fabric.WhatIf.RequestQuery(Noon, namespaces, 10), Now, _ => false, null, default).Losses.Length;
    }

    [Fact]
    public void Many_small_workloads_take_the_share_of_their_namespace()
    {
        Pass(TimeSpan.FromHours(3));
        Fill(n => Record(Direct with { Source = Pod($"job{n}", "10.244.1.9", A, "tenant") }, at: Now));

        var all = Read(Noon);
        Assert.Contains(all.Records, record => record.Flow == Direct);
        Assert.InRange(all.Records.Length, 500, 3000);
    }

    [Fact]
    public void Stored_pods_take_the_share_of_their_namespace()
    {
        var labels = ImmutableSortedDictionary<string, string>.Empty.Add("app", new string('x', 900));
        var pod = new RecordedPod("tenant", "", labels, [Web.Address], ImmutableSortedDictionary
            .Create<string, ImmutableArray<IpAddress>>(), [], Now, Now);
        _store.Write([], [], isLast: false, [.. Enumerable.Range(0, 1000).Select(n => pod with { Name = $"job{n}" })]);
        Write();

        Assert.Equal((Direct, true), (Assert.Single(Read(Noon).Records).Flow, Assert.Single(Read(Noon).Losses).MayHideConnections));
    }

    [Theory]
    [InlineData(30, false)]
    [InlineData(30, true)]
    [InlineData(-30, false)]
    [InlineData(-30, true)]
    public void A_short_clock_step_erases_nothing_and_leaves_nothing_in_the_future(int days, bool restarts)
    {
        Pass(TimeSpan.FromHours(3));
        Write(Direct with { Port = 1 });
        _time.Offset = TimeSpan.FromDays(days);
        for (var write = 0; write < 2; write++)
        {
            if (restarts)
                Restart();
            Write(Direct with { Port = 2 });
            _time.Passed += TimeSpan.FromSeconds(10);
        }
        _time.Offset = TimeSpan.Zero;
        Write();

        var records = Read(Noon).Records.ToDictionary(record => (int)record.Flow.Port);
        Assert.Equal((Noon, Noon.AddHours(3)), (records[5432].Last, records[1].Last));
        Assert.Equal(days > 0 ? 2 : (long?)null, records.GetValueOrDefault(2)?.Counts.Connections);
        Assert.All(Read(Noon).Losses, loss => Assert.InRange(loss.Count, 1, 60));
        var later = Read(Now.AddMinutes(1));
        Assert.Equal((0, 0), (later.Records.Length, later.Losses.Length));
    }

    [Fact]
    public void Records_expire_a_day_after_the_clock_was_set_forward_for_good()
    {
        _time.Offset = TimeSpan.FromDays(30);
        Write();
        Pass(TimeSpan.FromHours(23));
        Assert.Single(Read(Noon).Records);
        Pass(TimeSpan.FromHours(1));
        Assert.Empty(Read(Noon).Records);
    }

    [Theory]
    [InlineData("emptied")]
    [InlineData("deleted")]
    [InlineData("overwritten")]
    public void A_file_that_was_lost_between_two_agents_is_a_gap(string how)
    {
        Assert.Equal((0, (string?)null), (Read(Noon).Losses.Length, _store.Warning));
        _store.Dispose();
        if (how == "deleted")
            File.Delete(_store.Path);
        else
            File.WriteAllText(_store.Path, how == "emptied" ? "" : new string('x', 5000));
        Restart();

        AssertReplaced();
    }

    [Fact]
    public void A_file_that_is_deleted_under_its_agent_is_a_gap()
    {
        File.Delete(_store.Path);
        AssertReplaced();
    }

    [Fact]
    public void Damage_that_only_a_reader_finds_replaces_the_file()
    {
        _store.Dispose();
        var bytes = File.ReadAllBytes(_store.Path);
        bytes.AsSpan(bytes.AsSpan().IndexOf("\"source\""u8), 20).Clear();
        File.WriteAllBytes(_store.Path, bytes);
        Restart();
        Write();

        _store.Report(Assert.Throws<JournalException>(() => Read(Noon)));

        AssertReplaced();
    }

    [Fact]
    public void Losses_outlast_a_failed_write()
    {
        _store.Dispose();
        File.Move(_store.Path, $"{_store.Path}.aside");
        Directory.CreateDirectory(_store.Path);
        _store.Write([Record(Direct)], [new TrafficLoss(A, TrafficLossKind.Events, Now, Now, 7)], isLast: false);
        Assert.NotNull(_store.Fault);
        Directory.Delete(_store.Path);
        File.Move($"{_store.Path}.aside", _store.Path);
        Write();

        Assert.Equal([(TrafficLossKind.Events, 7), (TrafficLossKind.Store, 1)], Read(Noon).Losses.Select(loss => (loss.Kind, (int)loss.Count)));
    }

    [Fact]
    public void A_loss_with_a_cause_has_a_kind_that_the_previous_release_reads() => Assert.Matches("\"kind\":\"flows\".*\"cause\":\"size\"",
        JsonSerializer.Serialize(new TrafficLoss(A, TrafficLossKind.Flows, Now, Now, 1) { Cause = TrafficLossCause.Size }, TrafficJson.Default.TrafficLoss));

    private void AssertReplaced()
    {
        _time.Passed += TimeSpan.FromMinutes(1);
        Write(Direct with { Port = 1 });

        var all = Read(Noon);
        var loss = Assert.Single(all.Losses);
        Assert.Equal((1, TrafficLossCause.Damage, true, Now), ((int)Assert.Single(all.Records).Flow.Port, loss.Cause, loss.MayHideConnections, loss.Last));
        Assert.Null(_store.Fault);
        Assert.Contains(TrafficFile.Name, _store.Warning, StringComparison.Ordinal);
        Assert.Empty(Read(Now.AddSeconds(1)).Losses);
    }

    /// <summary>Writes 6,000 flows, which are three times the limit.</summary>
    private void Fill(Func<int, TrafficRecord> record)
    {
        foreach (var batch in Enumerable.Range(1000, 6000).Chunk(1000))
            _store.Write([.. batch.Select(record)], [], isLast: false);
        Write();
        _store.Dispose();
        Assert.InRange(new FileInfo(_store.Path).Length, Limit / 3, Limit + Limit / 20);
    }

    private TrafficOutcomes Refusal() => TrafficOutcomes.Of(TrafficOutcome.Refused, new OutcomeCount(1, Now, Now));

    private TrafficStore NewStore() =>
        new(Path.Combine(_folder.FullName, TrafficFile.Name), A, new Retention(TimeSpan.FromDays(7), Limit), _time, NullLogger.Instance);

    private void Restart()
    {
        _store.Dispose();
        _store = NewStore();
    }

    private void Pass(TimeSpan time)
    {
        _time.Passed += time;
        Write();
    }

    private void Write(params TrafficFlow[] flows)
    {
        _store.Write([.. flows.Select(flow => Record(flow, at: Now))], [], isLast: true);
        while (_store.NeedsTrimming)
            _store.Trim();
    }

    private TrafficResult Read(DateTimeOffset since) => TrafficReader.Read(_store.Path, A, new TrafficQuery(since, null, TrafficFilter.All), default);
}
