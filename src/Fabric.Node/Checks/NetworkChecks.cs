using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Linux.Route;
using Fabric.Messages;
using static Fabric.Datapath.Drivers.Underlay;

namespace Fabric.Node.Checks;

/// <summary>Checks the node's addresses, routes and MTU against the options.</summary>
/// <param name="nodeAddresses">The addresses in its Node object.</param>
internal sealed class NetworkChecks(NodeOptions options, IpAddress[] nodeAddresses, IpAddress[] peers)
{
    /// <summary>Known after <see cref="Run"/>, if the node has an underlay address.</summary>
    public NodeUnderlay? Underlay { get; private set; }

    public CheckResult[] Run()
    {
        try
        {
            var addresses = !options.UnderlayAddresses.IsEmpty ? options.UnderlayAddresses
                : ChooseVteps(nodeAddresses, IsLocalAddress) is { IsEmpty: false } localAddresses ? localAddresses
                : DefaultAddress();
            return [CheckCidrs(addresses), CheckMtu(addresses)];
        }
        catch (AgentException e)
        {
            return [CheckResult.Fail("mtu", e.Message, "give the node an InternalIP that one of its interfaces has (kubelet --node-ip)")];
        }
    }

    /// <summary>Reads the neighbor table limits, which exist only in the host's network namespace. Call it after <see cref="Run"/>.</summary>
    public ImmutableArray<NeighborTable> NeighborTables() =>
    [
        .. from subnet in ConnectedSubnets.FindContaining(Underlay?.Addresses ?? []).DistinctBy(subnet => subnet.IsV6)
           let path = $"/proc/sys/net/{(subnet.IsV6 ? "ipv6" : "ipv4")}/neigh/default/gc_thresh3"
           where File.Exists(path)
           select new NeighborTable(int.Parse(File.ReadAllText(path), CultureInfo.InvariantCulture), subnet),
    ];

    private CheckResult CheckMtu(ImmutableArray<IpAddress> addresses)
    {
        const string Name = "mtu";
        var path = FindMtu(addresses, peers).Smallest;
        var overhead = path.MtuBytes - new PodMtu(options, addresses).EffectiveMtu(path.MtuBytes);
        var mtu = options.MtuBytes ?? path.MtuBytes - overhead;
        Underlay = new NodeUnderlay(addresses, Math.Min(mtu + overhead, path.MtuBytes), overhead, options.OverlayPort,
            options.UsesRemoting ? options.RemotingAddress?.Port ?? NodeOptions.RemotingPort : 0,
            [.. ((IPEndPoint?[])[options.MetricsAddress, options.HealthAddress]).OfType<IPEndPoint>().Select(e => e.Port)]);
        Underlay = HostRequirements.Of(options).UdpPorts.Aggregate(Underlay, (underlay, needed) => needed.Set.Ports.AddTo(underlay, needed.Ports));
        return mtu + overhead > path.MtuBytes
            ? CheckResult.Fail(Name, $"pods' packets of {mtu} bytes don't fit through {path.Name}",
                $"set options.mtu to auto, or to at most {path.MtuBytes - overhead}")
            : mtu < PodMtu.MinIpv6Bytes && options.ClusterCidrs.Any(c => c.IsV6)
            ? CheckResult.Fail(Name, $"pods get the MTU {mtu}, and IPv6 needs {PodMtu.MinIpv6Bytes}", $"raise the underlay's MTU to {PodMtu.MinIpv6Bytes + overhead}")
            : CheckResult.Pass(Name, $"the pod MTU is {mtu}, over {path.Name}");
    }

    private CheckResult CheckCidrs(ImmutableArray<IpAddress> addresses)
    {
        const string Name = "cidr-overlap";
        (string Option, Cidr Cidr)[] configured =
            [.. options.ClusterCidrs.Select(c => ("cluster-cidr", c)), .. options.ServiceCidrs.Select(c => ("service-cidr", c))];
        if (configured.FirstOrDefault(u => addresses.Any(u.Cidr.Contains)) is ({ } option, var overlapping))
            return CheckResult.Fail(Name, $"{option} {overlapping} contains the node's own address", "use a CIDR outside the nodes' network");
        using var netlink = RouteNetlink.Open();
        var links = netlink.ListLinks().Where(link => !CarriesPods(link)).ToDictionary(link => link.Index);
        var isRemoved = HostRequirements.Of(options).RemovesRoute;
        string[] conflicts =
        [
            .. from entry in configured
               from route in netlink.ListRoutes(entry.Cidr.Network.NetFamily)
               let destination = route.Destination.ToCidr()
               where links.ContainsKey(route.LinkIndex) && entry.Cidr.Contains(destination) && !isRemoved(route, links[route.LinkIndex])
               select $"{destination} dev {links[route.LinkIndex].Name} is inside {entry.Option} {entry.Cidr}",
        ];
        return conflicts.Length == 0 ? CheckResult.Pass(Name, "no route of the node conflicts with the pod or Service CIDRs")
            : CheckResult.Warn(Name, $"the route {conflicts[0]}{(conflicts.Length > 1 ? $", and so are {conflicts.Length - 1} more" : "")}",
                "the node can't reach pods or Services at these addresses: remove the route, or use another CIDR");
    }

    private bool CarriesPods(Link link) => link.Name == GatewayLayout.Device.Value || link.Name == "kube-ipvs0"
        || HostRequirements.Of(options).PodDevices.Any(prefix => link.Name.StartsWith(prefix, StringComparison.Ordinal));
}
