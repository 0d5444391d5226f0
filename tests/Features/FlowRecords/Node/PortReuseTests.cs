using Fabric.FlowRecords.Agent;
using Fabric.Ovs.Unixctl;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Node.Tests.Traffic;

[Trait("Feature", "flow-records")]
public sealed class PortReuseTests
{
    private readonly SteppedTime _time = new(Noon);
    private readonly PortReuse _reuse;
    private HashSet<int> _known = [];

    public PortReuseTests() => _reuse = new PortReuse(_time);

    [Theory]
    [InlineData("TIME_WAIT", 27, 0)]
    [InlineData("TIME_WAIT", 26, 0)]
    [InlineData("TIME_WAIT", 29, 1)]
    [InlineData("ESTABLISHED", 86_399, 1)]
    public void A_closed_entry_that_opens_or_expires_later_is_another_connection(string state, int timeout, int connections)
    {
        Dump([(1, "TIME_WAIT", 29)]);
        Assert.Equal(connections, Dump([(1, state, timeout)]).Reused);
    }

    [Theory]
    [InlineData(29, 5, false)]
    [InlineData(29, 50, true)]
    [InlineData(20, 50, false)]
    public void Frequent_and_quick_reuse_is_a_loss(int timeout, int reused, bool isLoss)
    {
        Assert.False(Dump(Enumerable.Range(1, 100).Select(port => (port, "TIME_WAIT", timeout))).IsLoss);
        Assert.Equal((reused, isLoss), Dump(Enumerable.Range(1, 100).Select(port => (port, "TIME_WAIT", port <= reused ? 29 : timeout - 2))));
    }

    [Fact]
    public void A_burst_that_takes_many_of_the_ports_is_a_loss_once()
    {
        var ports = Enumerable.Range(1, PortReuse.MaxDistinctPorts + 1).ToArray();
        Assert.True(Dump(ports.Select(port => (port, "TIME_WAIT", 29))).IsLoss);
        Assert.False(Dump(ports.Select(port => (port, "TIME_WAIT", 27))).IsLoss);
    }

    private (int Reused, bool IsLoss) Dump(IEnumerable<(int Port, string State, int Timeout)> entries)
    {
        _time.Passed += TimeSpan.FromSeconds(2);
        _reuse.BeginDump();
        var (reused, present) = (0, new HashSet<int>());
        foreach (var (port, state, timeout) in entries)
        {
            var entry = ConntrackDump.ParseEntry($"tcp,orig=(src={Web.Address},dst={Db.Address},sport={port},dport=80),"
                + $"reply=(src={Db.Address},dst={Web.Address},sport=80,dport={port}),zone=1,timeout={timeout},protoinfo=(state={state})")!.Value;
            present.Add(port);
            reused += _reuse.Observe(port, new ConnectionKey(1, 6, Web.Address, Db.Address, 80), entry, !_known.Contains(port)) ? 1 : 0;
        }
        _known = present;
        return (reused, _reuse.EndDump());
    }
}
