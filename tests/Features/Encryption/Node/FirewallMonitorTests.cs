using Fabric.Encryption.Agent;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Node.Tests;

[Trait("Feature", "encryption")]
public sealed class FirewallMonitorTests
{
    private static readonly FirewallPath s_path = new(FirewallStage.Input, "fabric-wg3", IsV6: false);

    private readonly FakeTimeProvider _time = new();
    private readonly FirewallMonitor _watch;

    public FirewallMonitorTests() => _watch = new FirewallMonitor(_time);

    [Theory]
    [InlineData(FirewallStage.Prerouting, false, "IPv4 packets from fabric-wg1 before routing: exempt fabric-wg* from its reverse path filter")]
    [InlineData(FirewallStage.Prerouting, true, "(firewalld: IPv6_rpfilter=no)")]
    [InlineData(FirewallStage.Input, false, "from fabric-wg1: accept input from the interfaces fabric-wg*")]
    [InlineData(FirewallStage.Output, true, "to fabric-wg1: accept output to the interfaces fabric-wg*")]
    public void A_blocked_device_is_named_with_the_remedy_although_another_one_works(FirewallStage stage, bool isV6, string ending)
    {
        foreach (var packets in (int[])[0, 10, 20])
            _watch.Observe([new(s_path, packets, packets), new(new FirewallPath(stage, "fabric-wg1", isV6), packets, 0)]);

        Assert.EndsWith(ending, _watch.Fault, StringComparison.Ordinal);
    }

    [Fact]
    public void A_fault_ends_with_the_first_packet_that_passes() =>
        Assert.Equal([false, false, false, true, true, false], Faults((5, 5), (6, 5), (6, 5), (7, 5), (7, 5), (8, 6)));

    [Fact]
    public void A_fault_ends_after_three_minutes_without_packets()
    {
        Faults((0, 0), (1, 0), (2, 0));

        _time.Advance(TimeSpan.FromSeconds(179));
        Assert.Equal([true], Faults((2, 0)));
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal([false], Faults((2, 0)));
    }

    [Fact]
    public void A_packet_between_the_counters_is_no_drop() => Assert.DoesNotContain(true, Faults((0, 0), (1, 0), (2, 1), (2, 3), (3, 3), (3, 3)));

    [Fact]
    public void Drops_before_the_agents_start_and_a_reset_of_the_counters_are_no_fault() =>
        Assert.DoesNotContain(true, Faults((90, 0), (90, 0), (0, 0), (1, 0), (1, 1)));

    /// <summary>Whether there is a fault after each reading.</summary>
    private List<bool> Faults(params (int Entered, int Passed)[] readings) => [.. readings.Select(reading =>
    {
        _watch.Observe([new(s_path, reading.Entered, reading.Passed)]);
        return _watch.Fault is not null;
    })];
}
