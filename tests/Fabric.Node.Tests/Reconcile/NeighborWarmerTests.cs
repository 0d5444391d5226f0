using System.Collections.Immutable;
using Fabric.Cluster.Tests;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Node.Tests;

public sealed class NeighborWarmerTests
{
    [Theory]
    [InlineData("netdev", NeighborWarmer.MaxVteps - 1, new[] { NeighborWarmer.MaxVteps - 1, 1, NeighborWarmer.MaxVteps })]
    [InlineData("netdev", 1000, new int[0])]
    [InlineData("system", 3, new int[0])]
    public void Peers_are_resolved_together_and_only_where_it_helps(string datapath, int peers, int[] expected) => SimulatedLoop.Run(async time =>
    {
        var (state, calls) = (StateWith(datapath, peers), new List<int>());
        var warmer = new NeighborWarmer((addresses, _) =>
        {
            calls.Add(addresses.Length);
            return Task.FromResult(ImmutableArray<string>.Empty);
        }, () => state, time, NullLogger<NeighborWarmer>.Instance);
        using var end = new CancellationTokenSource();
        var running = warmer.RunAsync(end.Token);

        state = StateWith(datapath, peers + 1);
        warmer.Wake();
        await Task.Delay(TimeSpan.FromMinutes(5), time);

        Assert.Equal(expected, calls);
        end.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    });

    private static NodeState StateWith(string datapath, int peers) => NodeState.Initial with
    {
        Bridge = NodeState.Initial.Bridge with { Configured = Configured(datapath) },
        Tunnels = Enumerable.Range(0, peers)
            .Select(n => new TunnelEvent.TunnelOpened(new NodeName($"node-{n}"), $"uid-{n}", [IpAddress.V4(0xC612_0000u + (uint)n)], []))
            .ToImmutableSortedDictionary(tunnel => tunnel.Peer, tunnel => tunnel),
    };

    private static BridgeEvent.BridgeConfigured Configured(string datapath) => new("br-fabric", datapath, 1,
        new InterfaceName("fabric-gw0"), default, new OfPort(2), new InterfaceName("fabric-tun0"), new OfPort(1), OverlayKind.Vxlan, 4789,
        new Vni(1), 1450, 65000, [Cidr.Parse("10.244.0.0/16")], [Cidr.Parse("10.244.3.0/24")], [IpAddress.Parse("192.0.2.10")]);
}
