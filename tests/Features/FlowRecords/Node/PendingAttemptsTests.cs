using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.Messages;
using Microsoft.Extensions.Time.Testing;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Node.Tests.Traffic;

[Trait("Feature", "flow-records")]
public sealed class PendingAttemptsTests
{
    private static readonly ConnectionKey s_key = new(4011, PortRange.Tcp, Web.Address, Db.Address, 5432);

    private readonly ConnectionSums _sums = new(A, new FakeTimeProvider(Noon)) { InternalCidrs = [Cidr.Parse("10.244.0.0/16")] };
    private readonly OutcomeHints _hints = new();
    private readonly PendingAttempts _attempts;

    public PendingAttemptsTests() => _attempts = new PendingAttempts(_sums, _hints);

    [Theory]
    [InlineData(PortRange.Tcp, 5432, false, TrafficOutcome.Unanswered)]
    [InlineData(PortRange.Tcp, 5432, true, TrafficOutcome.Refused)]
    [InlineData(PortRange.Udp, 53, false, TrafficOutcome.Unanswered)]
    [InlineData(PortRange.Udp, 8125, false, null)]
    public void A_failure_counts_once_at_its_start_and_one_way_UDP_is_none(byte protocol, ushort port, bool isReset, TrafficOutcome? outcome)
    {
        var key = s_key with { Protocol = protocol, Port = port };
        _attempts.Begin(1, 1, Noon);
        List(key, isReset, seconds: 20);
        _attempts.OnDestroyed(1, key, 40000, isReset, 1, Noon.AddSeconds(30));

        Assert.Equal(outcome is null ? [] : [(outcome, 1, Noon)], Counted());
    }

    [Fact]
    public void A_UDP_server_that_has_answered_is_expected_to_answer_again()
    {
        var key = s_key with { Protocol = PortRange.Udp };
        _attempts.Begin(2, 1, Noon);
        _attempts.OnReplied(2, key, Noon);
        _attempts.Begin(1, 1, Noon);
        List(key, isReset: false, seconds: 4);

        Assert.Equal([(TrafficOutcome.Established, 1, Noon), (TrafficOutcome.Unanswered, 1, Noon)], Counted());
    }

    [Fact]
    public void A_slow_answer_is_no_failure()
    {
        _attempts.Begin(1, 1, Noon);
        List(s_key, isReset: false, seconds: 2);
        _attempts.OnReplied(1, s_key, Noon.AddSeconds(4));

        Assert.Equal([(TrafficOutcome.Established, 1, Noon)], Counted());
    }

    [Fact]
    public void A_flood_of_new_connections_hides_no_failure()
    {
        for (var id = 2ul; id < 10 * PendingAttempts.MaxNew; id++)
            _attempts.Begin(id, 1, Noon);
        _attempts.Begin(1, 1, Noon);
        List(s_key, isReset: false, seconds: 4);

        Assert.Equal([(TrafficOutcome.Unanswered, 1, Noon)], Counted());
    }

    [Fact]
    public void The_leg_to_kube_proxy_is_no_attempt_of_its_own()
    {
        var clusterIp = Service.Address!.Value;
        _hints.OnConnectionCreated(s_key with { Zone = 0, OriginalTarget = (clusterIp, 80) }, 40000);
        List(s_key with { Target = clusterIp, Port = 80 }, isReset: false, seconds: 4);

        Assert.Empty(Counted());
    }

    private void List(ConnectionKey key, bool isReset, int seconds)
    {
        for (var second = 0; second <= seconds; second += 2)
        {
            _attempts.OnUnreplied(1, key, 40000, isReset, Noon.AddSeconds(second));
            _attempts.EndDump();
        }
    }

    private List<(TrafficOutcome?, long, DateTimeOffset)> Counted() =>
        [.. _sums.Drain().Select(s => (s.Key.Outcome, s.Value.Counts.Connections, s.Value.First))];
}
