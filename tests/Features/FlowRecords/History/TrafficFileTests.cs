using Fabric.Actors;
using Fabric.FlowRecords;
using Fabric.Messages;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.History.Tests.Traffic;

[Trait("Feature", "flow-records")]
public sealed class TrafficFileTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    private string File => Path.Combine(_folder.FullName, TrafficFile.Name);

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void Any_range_of_minutes_has_the_sum_of_its_records()
    {
        var random = new Random(40);
        var written = Enumerable.Range(0, 300).Select(minute => Record(Direct, random.Next(1, 100), at: Noon.AddMinutes(minute).AddSeconds(30))).ToArray();
        Write(written);
        for (var round = 0; round < 200; round++)
        {
            var first = random.Next(written.Length);
            var wanted = written[first..random.Next(first + 1, written.Length + 1)];
            var found = Assert.Single(Read(wanted[0].First.AddSeconds(-random.Next(60)), wanted[^1].Last.AddSeconds(random.Next(60))).Records);
            Assert.Equal(wanted.Aggregate((a, b) => a.Plus(b)), found);
        }
    }

    [Fact]
    public void Outcomes_are_summed_and_select_the_failed_flows()
    {
        var later = Noon.AddHours(2);
        Write([With(TrafficOutcome.Refused, 1, Noon), With(TrafficOutcome.Refused, 1, later), With(TrafficOutcome.Established, 2, later)]);

        var failed = TrafficMerge.Merge(Read(Noon).Records).Where(new TrafficFilter { OnlyFailed = true }.Matches);

        Assert.Equal(TrafficOutcomes.Of(TrafficOutcome.Refused, new OutcomeCount(6, Noon, later)), Assert.Single(failed).Outcomes);

        static TrafficRecord With(TrafficOutcome outcome, ushort port, DateTimeOffset at) =>
            Record(Direct with { Port = port }, 3, at: at) with { Outcomes = TrafficOutcomes.Of(outcome, new OutcomeCount(3, at, at)) };
    }

    [Fact]
    public void Tcp_statistics_are_summed_and_survive_a_copy()
    {
        var tcp = new TcpStatistics
        {
            Replies = new OutcomeCount(1, Noon, Noon), RoundTripMicroseconds = 2, MaxRoundTripMicroseconds = 3, Segments = 4, Retransmissions = 5,
            LargeStalls = 6, ReplyGaps = 7, ZeroWindows = 8, IdleFailures = 9, IdleMilliseconds = 10, WaitMilliseconds = 11, Silent = 12, LateResets = 13,
        };
        Write([Record(Direct) with { Tcp = tcp }, Record(Direct, at: Noon.AddSeconds(9)) with { Tcp = tcp with { Replies = null } }]);
        var copy = Path.Combine(_folder.FullName, "copy.db");
        TrafficCopy.Write(File, copy, Noon, redaction: null);

        var read = Assert.Single(TrafficReader.Read(copy, A, new TrafficQuery(Noon, null, TrafficFilter.All), default).Records).Tcp;

        Assert.Equal(TcpStatistics.Sum(tcp, tcp with { Replies = null }), read);
        Assert.Equal((3, 8), (read!.MaxRoundTripMicroseconds, read.Segments));
    }

    [Fact]
    public void Outcomes_that_earlier_versions_lack_are_read_apart_from_the_others()
    {
        var count = new OutcomeCount(1, Noon, Noon);
        Write([Record(Direct) with { Outcomes = new TrafficOutcomes { Refused = count, Reset = count } }]);

        var flow = Assert.Single(AttemptReader.Read(File, Noon, Noon.AddHours(1), onlyFailed: true, _ => true, default).Flows);

        Assert.Equal((TrafficOutcome.Refused, TrafficOutcome.Reset), (flow.Buckets.Single().Outcome, flow.SocketFailures!.Value.Single().Outcome));
    }

    [Theory]
    [InlineData(null, "bank/vault")]
    [InlineData("bank", null)]
    public void A_filter_by_name_keeps_the_flows_whose_pod_another_node_may_know(string? ns, string? pod)
    {
        var vault = Pod("vault-1", "10.244.2.9", B, "bank");
        TrafficFlow[] wanted =
        [
            Direct with { Target = vault }, Direct with { Target = Unnamed(vault) },
            Direct with { Source = new(IpAddress.Parse("10.244.1.1"), Fabric.Policy.TrafficEndKind.Node, A) },
        ];
        Write([.. wanted.Append(Direct).Select(flow => Record(flow))]);

        var found = TrafficReader.Read(File, A, new TrafficQuery(Noon, null, new TrafficFilter { Namespace = ns, Pod = pod }), default);

        Assert.Equal(wanted.ToHashSet(), found.Records.Select(record => record.Flow).ToHashSet());
    }

    [Fact]
    public void Flows_whose_sums_are_not_wanted_do_not_count_for_the_limit()
    {
        Write([.. Enumerable.Range(1, 5).Select(n => Record(Direct with { Port = (ushort)n }, n))]);
        var query = new TrafficQuery(Noon, null, TrafficFilter.All) { Limit = 1, WhereSums = (counts, _) => counts.Connections == 2 };
        var answer = TrafficReader.Read(File, A, query, default);
        Assert.Equal((2, 0), ((int)Assert.Single(answer.Records).Flow.Port, answer.Omitted));
    }

    [Fact]
    public void The_limit_keeps_denied_flows_and_the_largest()
    {
        Write([.. Enumerable.Range(1, 5).Select(n => Record(Direct with { Port = (ushort)n }, n)), Record(Direct with { Ingress = Denial })]);
        var answer = TrafficReader.Read(File, A, new TrafficQuery(Noon, null, TrafficFilter.All) { Limit = 3, IncludeDenials = true }, default);
        Assert.Equal([5432, 5, 4], answer.Records.Select(r => (int)r.Flow.Port));
        Assert.Equal((3, new DeniedMinute(Noon, 1)), (answer.Omitted, answer.Denials.Single()));
    }

    [Fact]
    public void Losses_are_summed_and_a_sampling_rate_is_not()
    {
        using (var writer = TrafficWriter.Open(File))
        {
            foreach (var (seconds, count) in new[] { (0, 4), (10, 8), (600, 2) })
            {
                var at = Noon.AddSeconds(seconds);
                writer.Write([], [new(A, TrafficLossKind.Sampled, at, at, count), new(A, TrafficLossKind.Denied, at, at, count)], at);
            }
        }
        Assert.Equal([8, 14], Read(Noon).Losses.Select(loss => loss.Count));
        Assert.Empty(Read(Noon.AddHours(1)).Losses);
    }

    [Fact]
    public void Records_are_deleted_by_age()
    {
        Write([Record(Direct, 1), Record(Direct, 2, at: Noon.AddDays(2))]);
        Trim(new Retention(TimeSpan.FromDays(1), long.MaxValue), new RetentionTime(Noon.AddDays(2), Noon.AddDays(2)));
        Assert.Equal(2, Assert.Single(Read(Noon).Records).Counts.Connections);
    }

    [Fact]
    public void The_size_limit_costs_the_minutes_of_old_hours_before_any_sum()
    {
        const long Limit = 1 << 20;
        Write([.. from minute in Enumerable.Range(0, 600) from port in Enumerable.Range(1, 100)
            select Record(Direct with { Port = (ushort)port }, at: Noon.AddMinutes(minute))]);
        Assert.True(new FileInfo(File).Length > 2 * Limit);
        Trim(new Retention(TimeSpan.FromDays(7), Limit), new RetentionTime(Noon.AddMinutes(599), Noon.AddMinutes(599)));

        Assert.InRange(new FileInfo(File).Length, Limit / 4, Limit);
        Assert.Equal(60_000, Read(Noon).Records.Sum(r => r.Counts.Connections));
        Assert.Equal(6_000, Read(Noon.AddMinutes(10), Noon.AddMinutes(11)).Records.Sum(r => r.Counts.Connections));
        Assert.Equal(200, Read(Noon.AddMinutes(590), Noon.AddMinutes(591)).Records.Sum(r => r.Counts.Connections));
    }

    [Fact]
    public void A_file_of_something_else_is_damage()
    {
        System.IO.File.WriteAllText(File, new string('x', 5000));
        Assert.True(Assert.Throws<JournalException>(() => TrafficWriter.Open(File)).IsDamage);
    }

    [Fact]
    public void The_stored_form_of_a_flow_stays_readable()
    {
        const string Stored = """
            {"source":{"address":"10.244.1.5","kind":"pod","node":"a","namespace":"shop","pod":"web-1","workload":"web","labels":"app=web"},
             "target":{"address":"192.0.2.1","kind":"external"},"protocol":6,"port":5432,"network":"blue",
             "service":{"name":"shop/db","address":"10.96.0.9","port":80},"translatedSource":"10.244.1.1","egressIp":"192.0.2.9",
             "egress":{"verdict":"denied","reason":"no rule of NetworkPolicy shop/db allows it","policy":"NetworkPolicy shop/db"},"verdict":"denied"}
            """;
        Assert.Equal(Direct with
        {
            Target = External("192.0.2.1"), Network = new NetworkName("blue"), Service = Service, Egress = Denial,
            TranslatedSource = IpAddress.Parse("10.244.1.1"), OutboundSource = IpAddress.Parse("192.0.2.9"),
        }, System.Text.Json.JsonSerializer.Deserialize(Stored, StoredTrafficJson.Default.TrafficFlow));
    }

    [Fact]
    public void A_stored_flow_keeps_all_names_of_its_target()
    {
        const string Stored = """
            {"source":{"address":"10.244.1.5","kind":"pod"},"protocol":6,"port":443,
             "target":{"address":"192.0.2.1","kind":"external","domain":"a.example.org","otherDomains":"b.example.org,c.example.org"}}
            """;
        var flow = System.Text.Json.JsonSerializer.Deserialize(Stored, StoredTrafficJson.Default.TrafficFlow)!;
        Assert.Equal(["a.example.org", "b.example.org", "c.example.org"], flow.Target.QueriedNames);
    }

    [Fact]
    public void A_Service_is_no_client_and_a_pod_gets_the_name_that_its_own_node_recorded()
    {
        var pickedUpAtReply = Record(Direct with { Source = External($"{Service.Address}") });
        var sent = Record(Direct with { Target = Unnamed(Db), Service = Service });
        var onItsNode = Record(Direct with { Port = 9 }) with { Node = Db.Node!.Value };

        Assert.Equal([Direct with { Service = Service }, onItsNode.Flow],
            TrafficEndpointCorrector.Correct([pickedUpAtReply, sent, onItsNode]).Select(r => r.Flow));
    }

    private void Trim(Retention retention, RetentionTime now)
    {
        using var writer = TrafficWriter.Open(File);
        while (writer.Trim(retention, now))
        {
        }
    }

    private void Write(TrafficRecord[] records)
    {
        using var writer = TrafficWriter.Open(File);
        writer.Write(records, [], Noon);
    }

    private TrafficResult Read(DateTimeOffset since, DateTimeOffset? until = null) =>
        TrafficReader.Read(File, A, new TrafficQuery(since, until, TrafficFilter.All), default);
}
