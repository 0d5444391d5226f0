using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;

namespace Fabric.Bgp.Agent;

/// <summary>Computes a node's BGP sessions and advertised routes, without I/O. Use a new instance for each plan.</summary>
internal sealed class BgpPlanner(BgpInputs inputs, NodeOptions options)
{
    /// <summary>The node lifecycle controller sets it on a cordoned node.</summary>
    private const string CordonTaint = "node.kubernetes.io/unschedulable";

    private readonly List<string> _faults = [.. inputs.Objects.Faults.Values.Select(f => $"{f.Object} is ignored: {f.Message}").Order(StringComparer.Ordinal)];
    private readonly BgpAdvertisement[] _advertisements =
        [.. inputs.Objects.Advertisements.Where(a => a.NodeSelector?.Matches(inputs.Node.Metadata.Labels) != false)];

    public BgpPlan Plan()
    {
        var kubeRouter = KubeRouterSettings.Of(inputs.Node.Metadata, _faults);
        var peers = options.Bgp.Speaker == BgpSpeakerKind.Frr ? SelectPeers(kubeRouter) : null;
        var exports = new BgpExports(peers, kubeRouter);
        var (routes, withheld) = (ImmutableSortedDictionary.CreateBuilder<Cidr, BgpRoute>(), ImmutableDictionary.CreateBuilder<Cidr, string>());
        // Services may share an address.
        foreach (var candidates in NodeCandidates().Concat(ServiceCandidates()).GroupBy(candidate => candidate.Prefix))
        {
            if (MergeRoutes([.. candidates.Where(c => c.WithheldReason is null && exports.GetOrCreate(c) is not null)]) is { } chosen)
                routes[candidates.Key] = new BgpRoute(candidates.Key, chosen.Kind, chosen.Object, exports.GetOrCreate(chosen)!.Tag);
            else if (candidates.FirstOrDefault(c => c.WithheldReason is not null && exports.GetOrCreate(c) is not null) is { WithheldReason: { } reason })
                withheld[candidates.Key] = reason;
        }
        var (bridge, used) = (inputs.Bridge, routes.Values.Select(route => route.Export).ToHashSet());
        // Peers' routes to other nodes' pods are accepted only with direct routing. In tunnel mode they would divert the host's packets from the tunnels.
        var deniedPodCidrs = bridge.DirectMtuBytes is null || !options.RoutesDirectly
            ? bridge.ClusterCidrs : bridge.PodCidrs.AddRange(bridge.RoutedCidrs ?? []);
        return new BgpPlan(RouterId(), [.. (peers ?? []).Select(peer => peer.Neighbor)], [.. deniedPodCidrs, .. bridge.ServiceCidrs ?? []],
            routes.ToImmutable(), [.. exports.All.Where(export => used.Contains(export.Tag))], withheld.ToImmutable(), [.. _faults])
        {
            Unadvertised = [.. Unadvertised()],
            HostAddresses = inputs.HostAddresses.RemoveAll(host => host.IsVirtual),
        };
    }

    /// <summary>Merges the routes of all objects with the same address. A peer gets the merged route if it would get any of them.</summary>
    private static BgpCandidate? MergeRoutes(BgpCandidate[] candidates) => candidates.Length < 2 ? candidates.FirstOrDefault() : candidates[0] with
    {
        Advertisements = [.. candidates.SelectMany(c => c.Advertisements).DistinctBy(a => a.Name).OrderBy(a => a.Name, StringComparer.Ordinal)],
        IsForKubeRouter = candidates.Any(c => c.IsForKubeRouter), IsLastResort = candidates.All(c => c.IsLastResort),
    };

    /// <summary>The allocated addresses that no advertisement selects on any node, except those in this node's subnets, which ARP and NDP cover.</summary>
    private IEnumerable<IpAddress> Unadvertised()
    {
        var services = inputs.Services.Services.Values
            .SelectMany(service => service.Addresses, (service, address) => (service.Labels, Routable: address)).ToLookup(use => use.Routable.Address);
        return (inputs.Pools?.Allocations.Keys ?? []).Where(address => !inputs.HostAddresses.Any(host => !host.IsVirtual && host.Subnet.Contains(address))
            && !(services.Contains(address)
                ? services[address].Any(use => use.Routable.KubeRouterOverride is not null
                    || inputs.Objects.Advertisements.Any(a => Selects(a, use.Routable.Kind, address) && a.ServiceSelector?.Matches(use.Labels) != false))
                : inputs.Objects.Advertisements.Any(a => Selects(a, BgpRouteKind.LoadBalancerIP, address) || Selects(a, BgpRouteKinds.EgressIP, address))));
    }

    /// <summary>Chooses the IPv6 next hop. FRR would take the first global address that it saw on the interface, which may be a virtual IP.</summary>
    private IpAddress? Ipv6NextHopOf(BgpNeighbor neighbor)
    {
        if (neighbor.Address is { IsV6: true } || !neighbor.Families.Any(isV6 => isV6))
            return null;
        var (all, vteps) = (inputs.HostAddresses, inputs.Bridge.Vteps);
        var device = neighbor.Interface?.Value ?? (all.FirstOrDefault(host => host.Address == neighbor.Source)
            ?? all.FirstOrDefault(host => !host.IsVirtual && host.Subnet.Contains(neighbor.Address!.Value)))?.Device;
        var onLink = all.Where(host => host.Device == device && host.Address.IsV6)
            .OrderBy(host => host.IsVirtual).ThenBy(host => !vteps.Contains(host.Address));
        if (onLink.FirstOrDefault() is not { IsVirtual: true })
            return onLink.FirstOrDefault()?.Address;
        // The link-local address would do, but FRR uses it only on an interface without a global address, and has no setting for that.
        _faults.Add($"BGPPeer {neighbor.Name}: the router may refuse IPv6 routes, because {device} has only virtual IPv6 addresses: add a non-virtual one");
        return all.FirstOrDefault(host => host is { Address.IsV6: true, IsVirtual: false })?.Address;
    }

    /// <summary>The node's IPv4 underlay address. An IPv6-only node uses a hash of its name, with the first octet between 1 and 127.</summary>
    private IpAddress RouterId() => inputs.Bridge.Vteps.Where(vtep => !vtep.IsV6).Cast<IpAddress?>().FirstOrDefault()
        ?? IpAddress.V4(BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(options.NodeName.Value))) >> 1 | 1 << 24);

    /// <summary>This node's peers. If two BGPPeers conflict, the older one wins.</summary>
    private List<BgpPeer> SelectPeers(KubeRouterSettings kubeRouter)
    {
        var (peers, nameByKey) = (new List<BgpPeer>(), new Dictionary<string, string>(StringComparer.Ordinal));
        var selected = inputs.Objects.Peers.Where(peer => peer.NodeSelector?.Matches(inputs.Node.Metadata.Labels) != false);
        foreach (var peer in selected.Concat(kubeRouter.Neighbors.Select(neighbor => new BgpPeer(neighbor, null, null))))
        {
            var neighbor = peer.Neighbor with { LocalAsn = kubeRouter.Asn ?? peer.Neighbor.LocalAsn };
            // Routers know a node by its underlay address, and the kernel may prefer another one, such as one from SLAAC.
            if (neighbor.Address is { } address && (neighbor.MultihopTtl is not null || inputs.Subnets.Any(subnet => subnet.Contains(address))))
                neighbor = neighbor with { Source = inputs.Bridge.Vteps.Where(vtep => vtep.IsV6 == address.IsV6).Cast<IpAddress?>().FirstOrDefault() };
            if (peers is [{ Neighbor: var first }, ..] && first.LocalAsn != neighbor.LocalAsn)
                _faults.Add($"BGPPeer {neighbor.Name} is ignored: spec.localASN is {neighbor.LocalAsn}, but {first.Name} has given this node AS {first.LocalAsn}");
            else if (!nameByKey.TryAdd(neighbor.Key, neighbor.Name) && nameByKey[neighbor.Key] is var other)
                _faults.Add($"BGPPeer {neighbor.Name} is ignored: {other} has the neighbor {neighbor.Key} too; give them different nodeSelectors");
            else
                peers.Add(peer with { Neighbor = neighbor with { Ipv6NextHop = Ipv6NextHopOf(neighbor) } });
        }
        return peers;
    }

    private IEnumerable<BgpCandidate> NodeCandidates() =>
    [
        .. from cidr in inputs.HasPodCidrs ? inputs.Bridge.PodCidrs : []
           select new BgpCandidate(cidr, BgpRouteKind.PodCIDR, $"Node {options.NodeName}",
               AdvertisementsFor(BgpRouteKind.PodCIDR, cidr.Network)) { IsForKubeRouter = true },
        .. from prefix in inputs.Prefixes.ForNode(options.NodeName)
           let pool = inputs.Prefixes.All[prefix].Pool
           select new BgpCandidate(prefix, BgpRouteKind.PodIPPool, $"PodIPPool {pool}", [.. _advertisements.Where(a => a.SelectsPodIPPool(pool))]),
        .. from egress in inputs.EgressIps?.AssignedTo(options.NodeName) ?? []
           select new BgpCandidate(HostPrefix(egress.Address), BgpRouteKinds.EgressIP, egress.Owner, AdvertisementsFor(BgpRouteKinds.EgressIP, egress.Address)),
    ];

    private IEnumerable<BgpCandidate> ServiceCandidates()
    {
        var (nodeFault, isCordoned) = (inputs.UnavailableReason ?? LoadBalancerExclusion(), inputs.Node.HasTaint(CordonTaint));
        var slices = inputs.Services.Slices.Values.ToLookup(slice => (slice.Service, slice.IsV6));
        return
            from service in inputs.Services.Services
            from address in service.Value.Addresses
            where address.KubeRouterOverride != false
            let selecting = AdvertisementsFor(address.Kind, address.Address).Where(a => a.ServiceSelector?.Matches(service.Value.Labels) != false).ToArray()
            where selecting.Length > 0 || address.KubeRouterOverride == true
            let serviceSlices = slices[(service.Key, address.Address.IsV6)]
            select new BgpCandidate(HostPrefix(address.Address), address.Kind, $"Service {service.Key}", selecting)
            {
                IsForKubeRouter = address.KubeRouterOverride == true,
                // With traffic policy Local, routes follow the pods, so cordoning does not lower their preference.
                IsLastResort = isCordoned && !address.IsLocal,
                WithheldReason = nodeFault ?? (!serviceSlices.Any(slice => slice.IsServing) ? $"Service {service.Key} has no ready endpoint"
                    : address.IsLocal && !serviceSlices.Any(slice => slice.IsReadyLocally) ? $"Service {service.Key} has no ready endpoint on this node"
                    : null),
            };
    }

    private string? LoadBalancerExclusion() =>
        !options.VirtualIps.IgnoresExcludeLabel && inputs.Node.Metadata.Labels?.ContainsKey(NodeObservation.ExcludeLabel) == true
            ? $"this node has the label {NodeObservation.ExcludeLabel}"
        : inputs.Node.Metadata.DeletionTimestamp is not null || inputs.Node.HasTaint(NodeObject.DeletionTaint) ? "this node is about to be deleted"
        : null;

    private BgpAdvertisement[] AdvertisementsFor(BgpRouteKind kind, IpAddress address) => [.. _advertisements.Where(a => Selects(a, kind, address))];

    private bool Selects(BgpAdvertisement advertisement, BgpRouteKind kind, IpAddress address) => advertisement.Kinds.Contains(kind)
        && (advertisement.Pools.IsEmpty || !kind.IsPoolAddress()
            || PoolsOf(address).Any(advertisement.Pools.Contains));

    /// <summary>The pools that contain an address. An allocated address still counts as its pool's after that pool shrinks or is deleted.</summary>
    private IEnumerable<string> PoolsOf(IpAddress address) =>
        inputs.Pools?.Pools.Where(pool => pool.Value.Any(range => range.Contains(address))).Select(pool => pool.Key).ToList() is [_, ..] present ? present
        : inputs.Pools?.Allocations.GetValueOrDefault(address, []).Select(use => use.Pool) ?? [];

    private static Cidr HostPrefix(IpAddress address) => new(address, address.Width);
}

/// <summary>A prefix that this node could advertise.</summary>
/// <param name="Advertisements">The advertisements that select the prefix.</param>
internal sealed record BgpCandidate(Cidr Prefix, BgpRouteKind Kind, string Object, BgpAdvertisement[] Advertisements)
{
    /// <summary>Whether the peers that kube-router's Node annotations define get the prefix even without a BGPAdvertisement.</summary>
    public bool IsForKubeRouter { get; init; }

    /// <summary>Whether routers should use it only if no other node advertises it.</summary>
    public bool IsLastResort { get; init; }

    /// <summary>Why it is withheld; null if it is not.</summary>
    public string? WithheldReason { get; init; }
}
