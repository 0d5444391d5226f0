using Fabric.DomainNames.Agent;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Node.Tests;

/// <summary>A pod in the namespace shop gets answers, written as <c>NAME[/TYPE][=ERROR]</c>. The default is NXDOMAIN for both types.</summary>
[Trait("Feature", "domain-names")]
public sealed class LookupFailuresTests
{
    private const uint Port = 11;

    private static readonly ConnectionTuple s_query = new(IpAddress.Parse("10.244.1.5"), IpAddress.Parse("10.96.0.10"), PortRange.Udp, 53);

    private readonly LookupFailures _failures = new(new Namespaces());
    private DateTimeOffset _now = DateTimeOffset.UnixEpoch;

    [Theory]
    [InlineData("api.example.org.* api.example.org", "NXDOMAIN for api.example.org")]
    [InlineData("api.example.org.* api.example.org.corp.test api.example.org=SERVFAIL", "SERVFAIL for api.example.org")]
    [InlineData("api.example.org.* api.example.org=NODATA", "NODATA for api.example.org")]
    [InlineData("api.example.org.* api.example.org.corp.test=NODATA api.example.org", "NXDOMAIN for api.example.org")]
    [InlineData("api.example.org.* api.example.org/A=REFUSED", "REFUSED for api.example.org")]
    [InlineData("api.example.org.1=SERVFAIL", "SERVFAIL for api.example.org")]
    [InlineData("api.example.org api.example.org.*", "NXDOMAIN for api.example.org")]
    [InlineData("api.example.org", "NXDOMAIN for api.example.org")]
    [InlineData("api.* api", "NXDOMAIN for api")]
    [InlineData("api.* api=SERVFAIL", "NXDOMAIN for api")]
    [InlineData("api.*", "NXDOMAIN for api")]
    [InlineData("api.*=SERVFAIL api", "SERVFAIL for api")]
    [InlineData("api.1=NODATA", "NODATA for api")]
    [InlineData("api.shop.* api.shop", "NXDOMAIN for api.shop")]
    [InlineData("api.shop.*", "NXDOMAIN for api.shop")]
    [InlineData("api.other.svc.*", "NXDOMAIN for api.other.svc")]
    [InlineData("api.shop.svc.cluster.local.* api.shop.svc.cluster.local", "NXDOMAIN for api.shop.svc.cluster.local")]
    [InlineData("api.shop.svc.cluster.local api.shop.svc.cluster.local.*", "NXDOMAIN for api.shop.svc.cluster.local")]
    [InlineData("db.a.test db.b.test db", "NXDOMAIN for db")]
    [InlineData("api.bad.org.* api.good.org.* api.good.org=ok api.bad.org", "NXDOMAIN for api.bad.org")]
    [InlineData("api.* api api.example.org.* api.example.org=ok", "NXDOMAIN for api")]
    public void A_failed_search_is_reported_once_under_the_name_that_the_application_asked_for(string answers, string expected)
    {
        Receive(answers);

        Assert.Equal([$"1 {expected}"], Wait(120));
    }

    [Theory]
    [InlineData("api.example.org.* api.example.org=ok")]
    [InlineData("api.shop.1 api.shop.svc.cluster.local=ok")]
    [InlineData("db.* db.corp.test=ok")]
    [InlineData("db.a.test=SERVFAIL db.b.test=ok")]
    [InlineData("api.shop api.shop.1 api.shop.svc.cluster.local=ok")]
    [InlineData("api.example.org=SERVFAIL api.example.org=ok")]
    [InlineData("api.example.org/A=ok api.example.org/AAAA=SERVFAIL")]
    [InlineData("api.example.org/A=ok api.example.org/AAAA=NODATA")]
    [InlineData("api.example.org/AAAA=ok api.example.org/A=NODATA")]
    [InlineData("api.1/A=ok api.1/AAAA=NODATA api.svc.cluster.local/AAAA api.cluster.local/AAAA api/AAAA")]
    // The client stops in mid-list.
    [InlineData("api.1")]
    [InlineData("api.1 api.svc.cluster.local")]
    [InlineData("example.org.*")]
    [InlineData("example.org.* example.org.corp.test=NODATA")]
    [InlineData("api.shop api.shop.1")]
    public void Errors_that_may_not_have_failed_the_application_are_not_reported(string answers)
    {
        Receive(answers);

        Assert.Empty(Wait(120));
    }

    [Theory]
    [InlineData("db.*", null)]
    [InlineData("api.example.org.cluster.local", null)]
    [InlineData("api.shop", null)]
    [InlineData("api.example.org.* api.example.org", "1 NXDOMAIN for api.example.org")]
    [InlineData("api.example.org=SERVFAIL", "1 SERVFAIL for api.example.org")]
    public void Near_a_lost_answer_only_a_certain_failure_is_reported(string answers, string? expected)
    {
        _failures.LossesKnownUntil = _now;
        Receive(answers);
        var early = Wait(20);
        Assert.Equal(expected is null, _failures.AwaitsLosses);

        _failures.OnLoss(Port, _now, answers: 1);
        _failures.LossesKnownUntil = DateTimeOffset.MaxValue;

        Assert.Equal(expected, early.Concat(Wait(120)).SingleOrDefault());
    }

    [Fact]
    public void Another_pods_loss_hides_nothing()
    {
        Receive("db.*");
        _failures.OnLoss(Port + 16, _now, answers: 1);

        Assert.Equal(["1 NXDOMAIN for db"], Wait(10));
    }

    [Theory]
    [InlineData(4)]
    [InlineData(9)]
    public void A_slow_upstream_error_is_not_preceded_by_an_NXDOMAIN(int seconds)
    {
        Receive("example.org.*");
        Assert.Empty(Wait(seconds));
        Receive("example.org=SERVFAIL");

        Assert.Equal(["1 SERVFAIL for example.org"], Wait(10));
    }

    [Fact]
    public void An_absolute_name_in_the_own_namespace_is_reported_when_it_is_repeated()
    {
        Receive("api.1");
        Assert.Empty(Wait(30));
        Receive("api.1");

        Assert.Equal(["2 NXDOMAIN for api.shop.svc.cluster.local"], Wait(120));
    }

    [Fact]
    public void A_client_that_retries_without_a_pause_has_each_lookup_counted_until_it_succeeds()
    {
        List<LookupFailure> reported = [];
        for (var second = 0; second < 30; second++, _now += TimeSpan.FromSeconds(1))
        {
            Receive("api.*");
            reported.AddRange(_failures.TakeConfirmed(_now));
            Receive("api");
        }
        reported.AddRange(_failures.TakeConfirmed(_now += TimeSpan.FromSeconds(2)));
        Receive("api.1=ok");

        Assert.Equal((s_query, "api", 30), (reported[0].Query, reported.Select(r => r.Lookup.Name).Distinct().Single(), reported.Sum(r => r.Count)));
        Assert.Empty(Wait(120));
        Assert.Equal(0, _failures.SearchCount);
    }

    [Fact]
    public void One_pod_has_a_limited_number_of_searches_and_leaves_room_for_others()
    {
        for (var name = 0; name < 1000; name++)
            Receive($"name{name}.test=SERVFAIL");
        Receive("other.test=REFUSED", Port + 1);

        var reported = Wait(10);

        Assert.Equal(LookupFailures.MaxSearchesPerPod + 1, reported.Count);
        Assert.Contains("1 REFUSED for other.test", reported);
        Assert.Equal(2 * (1000 - LookupFailures.MaxSearchesPerPod), _failures.TakeLost());
    }

    [Fact]
    public void A_success_that_a_full_queue_drops_causes_no_failure()
    {
        Receive("db.*");
        for (var count = 0; count < LookupQueue.MaxPerPod; count++)
            Receive("busy.test=ok");
        Receive("db.corp.test=ok");

        Assert.Empty(Wait(120));
    }

    [Fact]
    public void A_flood_fills_only_its_pods_share_of_the_queue_and_is_counted()
    {
        for (var count = 0; count < 10_000; count++)
            Receive("busy.test/A=ok", Port + 16);
        Receive("db.*");

        Assert.Equal(["1 NXDOMAIN for db"], Wait(10));
        Assert.Equal(10_000 - LookupQueue.MaxPerPod, _failures.TakeLost());
        Assert.Equal(0, _failures.TakeLost());
    }

    [Fact]
    public void A_loss_while_the_clock_was_ahead_hides_nothing_afterwards()
    {
        _failures.OnLoss(Port, _now += TimeSpan.FromDays(30), answers: 1);
        Wait(1);
        _now -= TimeSpan.FromDays(30);
        Wait(10);

        Receive("db.*");

        Assert.Equal(["1 NXDOMAIN for db"], Wait(10));
    }

    [Fact]
    public void Copies_count_as_lost_if_their_meter_has_dropped_them_or_they_have_not_arrived()
    {
        var losses = new CopyLosses();
        // The meter has counted for the previous agent.
        Assert.Empty(Update(received: 0, packets: 50, dropped: 2));
        Assert.Equal([(Port, 5L)], Update(received: 45, packets: 100, dropped: 7));
        Assert.Empty(Update(received: 2, packets: 102, dropped: 7));
        // One arrives after the meter was read.
        Assert.Empty(Update(received: 3, packets: 104, dropped: 7));
        Assert.Empty(Update(received: 0, packets: 105, dropped: 7));
        // Of two that are on their way, one never arrives.
        Assert.Equal([(Port, 0L)], Update(received: 0, packets: 107, dropped: 7));
        Assert.True(losses.IsOutdated);
        Assert.Equal([(Port, 1L)], Update(received: 1, packets: 107, dropped: 7));
        Assert.False(losses.IsOutdated);
        // Another pod has got the port.
        Assert.Empty(Update(received: 1, packets: 1, dropped: 0));
        Assert.Equal([(Port, 1L)], Update(received: 1, packets: 3, dropped: 1));

        List<(uint, long)> Update(int received, ulong packets, ulong dropped)
        {
            for (; received > 0; received--)
                losses.OnReceived(Port);
            return losses.Update([new MeterStatistics(LookupCopyFlows.FirstMeter + Port, packets, dropped)]);
        }
    }

    /// <param name="answers"><c>.*</c> stands for each of the cluster's three search domains, and <c>.1</c> for the first.</param>
    private void Receive(string answers, uint port = Port)
    {
        string[] domains = ["shop.svc.cluster.local", "svc.cluster.local", "cluster.local"];
        foreach (var answer in answers.Split(' ').Select(text => text.Split('=')))
        {
            var (question, error) = (answer[0].Split('/'), answer is [_, var given] ? given : "NXDOMAIN");
            var name = question[0];
            foreach (var full in name[^1] is '*' or '1' ? domains.Take(name[^1] == '*' ? 3 : 1).Select(domain => name[..^1] + domain) : [name])
            {
                foreach (var type in question.Length > 1 ? question[1..] : ["A", "AAAA"])
                    _failures.Enqueue(new LookupAnswer(port, s_query, full, type == "AAAA", error == "ok" ? null : error, _now));
            }
        }
    }

    private List<string> Wait(int seconds) =>
        [.. Enumerable.Range(0, seconds).SelectMany(_ => _failures.TakeConfirmed(_now += TimeSpan.FromSeconds(1))).Select(f => $"{f.Count} {f.Lookup}")];

    private sealed class Namespaces : IPodNamespaces
    {
        public string? Of(uint port) => "shop";

        public bool Contains(string name) => name == "shop";
    }
}
