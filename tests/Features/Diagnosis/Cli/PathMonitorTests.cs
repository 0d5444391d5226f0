using Fabric.Diagnosis;
using Fabric.Diagnosis.Agent;
using Fabric.Entities;
using Fabric.FlowRecords;
using Fabric.History.Tests;
using Fabric.History.Tests.Traffic;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

[Trait("Feature", "diagnosis")]
public sealed class PathMonitorTests
{
    [Theory]
    [InlineData(9000, true, null, "")]
    [InlineData(1234, true, FaultKind.Mtu, "up to 1234 bytes passed")]
    [InlineData(0, true, FaultKind.Overlay, "but pings to 172.30.0.2 did")]
    [InlineData(0, false, FaultKind.Underlay, "nor pings to 172.30.0.2")]
    public async Task A_probe_tells_the_faults_of_a_path_apart(int largest, bool hasUnderlay, FaultKind? kind, string detail)
    {
        var state = await StateAsync(peers: 1);
        var tunnel = state.Tunnels.Values.Single();
        var probe = new PathProbe((_, target, bytes, _, _) => Task.FromResult(target == tunnel.Vteps[0] ? hasUnderlay : bytes <= largest), TimeProvider.System);

        var fault = await probe.RunAsync(state, tunnel.Peer, isV6: false, activeFault: null, default);

        Assert.Equal(kind, fault?.Kind);
        Assert.Contains(detail, fault?.Detail ?? "", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(20)]
    [InlineData(200)]
    public async Task Failures_to_all_peers_get_each_probed_at_a_fixed_rate(int peers)
    {
        var (state, probed) = (await StateAsync(peers), new List<IpAddress>());
        var monitor = new PathMonitor(new PathProbe(PingAsync, TimeProvider.System), () => state, new NoFaults(), TimeProvider.System);
        var unanswered = TrafficOutcomes.Of(TrafficOutcome.Unanswered, new OutcomeCount(1, Flows.Noon, Flows.Noon));
        var records = state.Tunnels.Keys.Select(peer => Flows.Record(Flows.Direct with { Target = Flows.Db with { Node = peer } })).ToList();

        for (var round = 1; round <= peers / PathMonitor.MaxSuspectProbes + 1; round++)
        {
            var before = probed.Count;
            monitor.Add(records.ConvertAll(record => record with { Outcomes = unanswered }), []);
            await monitor.ProbeRoundAsync(round, default);
            Assert.InRange(probed.Count - before, PathMonitor.MaxSuspectProbes, PathMonitor.MaxSuspectProbes + 1);
        }

        Assert.Equal(peers, probed.Distinct().Count());

        Task<bool> PingAsync(IpAddress source, IpAddress target, int bytes, TimeSpan timeout, CancellationToken cancellationToken)
        {
            probed.Add(target);
            return Task.FromResult(true);
        }
    }

    private static async Task<NodeState> StateAsync(int peers)
    {
        await using var node = await WrittenNode.MakeAsync(1, new WrittenClock());
        foreach (var (peer, number) in Enumerable.Range(2, peers).Select(number => (new NodeName($"peer-{number}"), number)))
        {
            await node.HappenAsync(Tunnel.Id(peer),
                new TunnelEvent.TunnelOpened(peer, $"uid-{number}", [IpAddress.Parse($"172.30.0.{number}")], [Cidr.Parse($"10.244.{number}.0/24")]));
        }
        return node.State;
    }

    private sealed class NoFaults : IFaultLog
    {
        public IReadOnlyCollection<NodeFault> Active => [];

        public void Set(string key, NodeFault? fault) => Assert.Null(fault);
    }
}
