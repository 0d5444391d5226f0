using Fabric.Ovs.Unixctl;

namespace Fabric.History.Tests;

/// <summary>A nearly full conntrack table is reported, with the command that raises its limit.</summary>
public sealed class ConntrackLoadTests
{
    [Theory]
    [InlineData("system", null, 89, null)]
    [InlineData("system", null, 90, "nearly full|sysctl net.netfilter.nf_conntrack_max=N")]
    [InlineData("system", null, 100, "is full|sysctl net.netfilter.nf_conntrack_max=N")]
    [InlineData("netdev", null, 101, "is full|ovs-appctl dpctl/ct-set-maxconns N")]
    [InlineData("netdev", 5, 100, "in zone 5|ovs-appctl dpctl/ct-set-limits netdev@ovs-netdev zone=5,limit=N")]
    public void The_closest_limit_is_named_with_its_remedy(string datapath, int? zone, long tracked, string? expected)
    {
        var load = new ConntrackLoad(datapath, [new ConntrackLimit(7, 80, 1000), new ConntrackLimit(zone, tracked, 100)]);
        Assert.Equal(tracked >= 100, load.IsFull);
        if (expected is null)
            Assert.Null(load.Fault);
        else
            Assert.All(expected.Split('|'), part => Assert.Contains(part, load.Fault, StringComparison.Ordinal));
    }

    [Fact]
    public void The_message_does_not_change_with_the_connection_count() =>
        Assert.Equal(new ConntrackLoad("system", [new ConntrackLimit(null, 91, 100)]).Fault, new ConntrackLoad("system", [new ConntrackLimit(null, 95, 100)]).Fault);

    [Fact]
    public void Unknown_limits_give_no_warning() => Assert.Null(new ConntrackLoad("system", []).Fault);
}
