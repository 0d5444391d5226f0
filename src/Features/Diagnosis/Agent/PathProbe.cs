using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Diagnosis.Agent;

/// <inheritdoc cref="EchoProbes.ProbeAsync"/>
internal delegate Task<bool> Ping(IpAddress source, IpAddress target, int packetBytes, TimeSpan timeout, CancellationToken cancellationToken);

/// <summary>Tests the path that pods' packets take to a peer. The peer's kernel replies, so its agent need not run.</summary>
internal sealed class PathProbe(Ping ping, TimeProvider time)
{
    private const int SmallBytes = 100, Retries = 4;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(1), s_searchTimeout = TimeSpan.FromMilliseconds(300);

    /// <param name="activeFault">The path's current fault.</param>
    /// <returns>Null if the path is healthy or does not exist.</returns>
    /// <exception cref="KernelException">This node can't send probes.</exception>
    public async Task<NodeFault?> RunAsync(NodeState state, NodeName peer, bool isV6, NodeFault? activeFault, CancellationToken cancellationToken)
    {
        // A peer with its own tunnel key runs another network plugin.
        if (state.Bridge.Configured is not { } bridge || state.Tunnels.GetValueOrDefault(peer) is not { Key: null } tunnel
            || UsableCidrs(bridge.PodCidrs) is not [var localCidr, ..] || UsableCidrs(tunnel.PodCidrs) is not [var peerCidr, ..])
            return null;
        var (startedAt, isDirect) = (time.GetUtcNow(), PeerPath.IsDirect(state, peer, peerCidr));
        var mtu = isDirect ? bridge.PodMtuBytes : bridge.MtuBytes;
        var path = isDirect
            ? PeerPath.Direct.Name
            : $"{PeerPath.Tunnel.Name} ({EnumNames.Of(bridge.Overlay)}{(bridge.OverlayPort > 0 ? $", UDP port {bridge.OverlayPort}" : "")})";
        if (await PingAsync(mtu, s_timeout))
            return null;
        var (kind, detail) = await PingAsync(SmallBytes, s_timeout) ? (FaultKind.Mtu, await DescribeMtuAsync())
            : await PingUnderlayAsync() ? (FaultKind.Overlay, $"Probes through {path} got no reply, but pings to {tunnel.Vteps[0]} did")
            : (FaultKind.Underlay, $"Neither probes through {path} nor pings to {tunnel.Vteps[0]} got a reply");
        // The path may have come up meanwhile, or lose only a share of its packets.
        var retries = await Task.WhenAll(Enumerable.Range(0, Retries).Select(_ => PingAsync(mtu, s_timeout)));
        return retries.Contains(true) ? null : new NodeFault(kind, startedAt, detail, peer, isV6);

        Cidr[] UsableCidrs(ImmutableArray<Cidr> cidrs) => [.. cidrs.Where(cidr => cidr.IsV6 == isV6 && cidr.Size > 2)];

        // Ping between the hosts' source addresses towards pods. Traffic between gateway addresses may bypass the tunnel that pods use.
        Task<bool> PingAsync(int bytes, TimeSpan timeout) =>
            ping(GatewayEndpoint.HostSourceOf(localCidr), GatewayEndpoint.HostSourceOf(peerCidr), bytes, timeout, cancellationToken);

        async Task<bool> PingUnderlayAsync()
        {
            try
            {
                return bridge.Vteps.Where(vtep => vtep.IsV6 == tunnel.Vteps[0].IsV6).ToArray() is [var source, ..]
                    && await ping(source, tunnel.Vteps[0], SmallBytes, s_timeout, cancellationToken);
            }
            catch (KernelException)
            {
                // The node has no route to the peer.
                return false;
            }
        }

        async Task<string> DescribeMtuAsync()
        {
            if (activeFault?.Kind == FaultKind.Mtu)
                return activeFault.Detail;
            var (passing, lost) = (SmallBytes, mtu);
            while (lost - passing > 1 && (passing + lost) / 2 is var size)
                (passing, lost) = await PingAsync(size, s_searchTimeout) ? (size, lost) : (passing, size);
            return $"Probes of up to {passing} bytes passed {path}, but pods send up to {mtu}";
        }
    }
}
