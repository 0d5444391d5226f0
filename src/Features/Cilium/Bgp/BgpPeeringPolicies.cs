namespace Fabric.Cilium;

/// <summary>Reads the peers of CiliumBGPPeeringPolicies, the API that Cilium 1.19 has removed.</summary>
internal sealed class BgpPeeringPolicies(CiliumInput input, ConversionOutput output)
{
    public void Read(SourceObject source, Action<BgpSession> add)
    {
        var spec = SourceField.SpecOf(source);
        var nodes = spec["nodeSelector"].Selector();
        var routers = spec["virtualRouters"].Items().Select(router => (Field: router, Routes: RoutesOf(source, router))).ToList();
        foreach (var (router, routes) in routers)
        {
            foreach (var neighbor in router["neighbors"].Items())
                output.Attempt(source, () => add(ReadNeighbor(new BgpSession(source, source.Name, nodes, router["localASN"], neighbor), routes)), "peer");
        }
    }

    private List<BgpRoutes> RoutesOf(SourceObject source, SourceField router) =>
    [
        .. router["exportPodCIDR"].IsTrue() && input.Config["ipam"] != "multi-pool" ? [BgpRoutes.OfPodCidr(source)] : Array.Empty<BgpRoutes>(),
        .. BgpRoutes.OfPodPools(source, router["podIPPoolSelector"].Selector(), input, output),
        .. BgpRoutes.OfServices(source, router["serviceSelector"], router["serviceAdvertisements"]),
    ];

    private BgpSession ReadNeighbor(BgpSession session, List<BgpRoutes> exported)
    {
        var neighbor = session.Peer;
        // A route gets the attributes of all BGPAdvertisements that select it, so attributes become additional ones for a part of the routes.
        IReadOnlyList<BgpRoutes> routes = [.. exported, .. neighbor["advertisedPathAttributes"].Items().SelectMany(entry => WithAttributes(entry, exported))];
        var families = neighbor["families"].Items().Select(BgpSession.ReadFamily).ToList();
        return session with
        {
            Port = neighbor["peerPort"], Multihop = neighbor["eBGPMultihopTTL"], Timers = neighbor, GracefulRestart = neighbor["gracefulRestart"],
            Secret = neighbor["authSecretRef"].Text(),
            Families = [.. (families.Count > 0 ? families : [BgpSession.Ipv4, BgpSession.Ipv6]).Select(family => (family, routes))],
        };
    }

    private IEnumerable<BgpRoutes> WithAttributes(SourceField entry, List<BgpRoutes> exported)
    {
        var selector = entry["selector"].Selector() ?? Selectors.All;
        var type = entry["selectorType"].RequiredText();
        var pools = (type == SourceKinds.PodPool ? PodPoolConverter.PoolsIn(input) : input[type]).Where(pool => selector.Matches(pool.Labels))
            .Select(pool => pool.Name).ToList();
        var affected = type switch
        {
            "PodCIDR" => selector.IsEmpty ? exported.Where(routes => routes.Kinds is ["PodCIDR"])
                : throw entry["selector"].Refuse("Attributes for the pod CIDRs of some nodes are not converted.",
                    "Write a BGPAdvertisement with a nodeSelector."),
            SourceKinds.LoadBalancerPool => exported.Where(routes => routes.Kinds.Contains("LoadBalancerIP") && (selector.IsEmpty || pools.Count > 0))
                .Select(routes => routes with { Kinds = ["LoadBalancerIP"], AddressPools = selector.IsEmpty ? [] : pools }),
            SourceKinds.PodPool => exported.Select(routes => routes with { PodPools = [.. routes.PodPools.Intersect(pools)] })
                .Where(routes => routes.PodPools.Count > 0 || routes.Kinds is ["PodCIDR"] && pools.Contains(PodPoolConverter.DefaultPoolName(input))),
            _ => throw entry["selectorType"].Invalid($"PodCIDR, {SourceKinds.LoadBalancerPool} or {SourceKinds.PodPool}"),
        };
        return affected.Select(routes => routes.With(entry));
    }
}
