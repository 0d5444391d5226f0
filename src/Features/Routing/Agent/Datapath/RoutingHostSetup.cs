using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Linux.Nftables;
using Fabric.Messages;

namespace Fabric.Routing.Agent;

/// <summary>Configures the host to forward unencapsulated packets between the gateway device and the underlay.</summary>
/// <param name="Bridge">Null on a node that only tunnels.</param>
/// <param name="HostMtuBytes">The limit for packets that the host sends into the bridge, while some of them may take a tunnel; else null.</param>
/// <param name="ServesHost">Whether the host sends its connections to Services into the bridge.</param>
internal sealed record RoutingHostSetup(
    BridgeEvent.BridgeConfigured? Bridge, ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened> Peers, int? HostMtuBytes, bool ServesHost) : IHostSetup
{
    private static readonly RoutingHostSetup s_off = new(null, NodeState.Initial.Tunnels, null, false);

    public RoutedPrefixes Prefixes { get; private init; } = RoutedPrefixes.Empty;

    public bool RoutesPods => Bridge is not null;

    public static HostSetupFactory CreateFactory()
    {
        // AreAllDirect is cached, because it is needed on every state change, and a cluster may have thousands of peers.
        (object? Routing, object? Tunnels, object? Bridge, bool AreAllDirect) cache = default;
        return state =>
        {
            if (state.Bridge.Configured is not { DirectMtuBytes: { } directMtu } bridge || PeerPath.IsTunnelRequired(state))
                return s_off;
            if (!ReferenceEquals(cache.Routing, state.Routing) || !ReferenceEquals(cache.Tunnels, state.Tunnels) || !ReferenceEquals(cache.Bridge, bridge))
                cache = (state.Routing, state.Tunnels, bridge, AreAllDirect(state, hasPrefixes: bridge.RoutedCidrs is not null));
            var fits = directMtu == bridge.MtuBytes || !PeerPath.IsTunnelUsed(state, cache.AreAllDirect);
            return new RoutingHostSetup(bridge, state.Tunnels, fits ? null : bridge.MtuBytes, state.ProxyScope == ServiceScope.All)
            {
                Prefixes = state.Prefixes,
            };
        };
    }

    public NodeRulesetSpec AddRules(NodeRulesetSpec spec) =>
        Bridge is null ? spec : spec with { Extensions = [.. spec.Extensions, new DirectRules(Bridge, HostMtuBytes), new OversizeRules(Bridge)] };

    public void Apply(HostNetwork host, IHostSetup? previous)
    {
        if (Bridge is null)
        {
            if (previous is not RoutingHostSetup { Bridge: null })
                Remove(host);
            return;
        }
        // The host's own packets to peers come back from the bridge with a local source address.
        host.Sysctls.Set($"net/ipv4/conf/{Bridge.Gateway}/accept_local", "1", host.Changes);
        host.Changes.AddRange(DirectRoutes.Reconcile(host.Netlink, this, host.Bypassed));
        if (host.Tables.Write(DirectIngress.Table, DirectIngress.Render(Bridge, host.Netlink)))
            host.Changes.Add($"nft table {DirectIngress.Table} replaced");
    }

    private static bool AreAllDirect(NodeState state, bool hasPrefixes) => state.Tunnels.Values.All(peer =>
        peer.PodCidrs.All(cidr => hasPrefixes ? state.Routing.CarriesPrefixes(peer, cidr.IsV6) : state.Routing.IsDirect(peer.Peer, cidr)));

    private static void Remove(HostNetwork host)
    {
        if (host.Tables.Delete(DirectIngress.Table))
            host.Changes.Add($"nft table {DirectIngress.Table} removed");
        host.Changes.AddRange(DirectRoutes.Remove(host.Netlink));
    }
}
