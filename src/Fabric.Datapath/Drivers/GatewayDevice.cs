using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Fabric.Entities;
using Fabric.Linux;
using Fabric.Linux.Conntrack;
using Fabric.Linux.Nftables;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>
/// Configures the gateway device, which connects the bridge to the host: its addresses, the routes to all pods, sysctls and nft rules
/// (docs/reference/pod-network.md).
/// </summary>
public sealed class GatewayDevice(RouteNetlink host, Sysctl sysctl, HostConnections connections, bool isUserspace, Action<SysctlChange>? beforeSysctlChange)
    : IDisposable
{
    private readonly GatewaySysctls _sysctls = new(host, sysctl, beforeSysctlChange);
    private readonly OwnedTable _table = new("inet fabric");
    private readonly OwnedTables _featureTables = new();
    private readonly Dictionary<Type, IHostSetup> _applied = [];
    private ImmutableArray<PodHostPort> _hostPorts = [];

    public GatewayResult Configure(GatewayRequest request)
    {
        var changes = ImmutableArray.CreateBuilder<string>();
        var link = host.FindLink(request.Interface.Value)
            ?? throw new KernelException(RejectionCode.Kernel, "configure the gateway",
                $"Open vSwitch has not created the device {request.Interface} yet", isTransient: true);
        var hasV6 = request.PodCidrs.Any(c => c.IsV6);
        if (hasV6 && request.MtuBytes < PodLinkRequest.MinIpv6MtuBytes)
        {
            throw new KernelException(RejectionCode.Kernel, "configure the gateway",
                $"pods have IPv6 addresses, and their MTU is {request.MtuBytes}: IPv6 needs {PodLinkRequest.MinIpv6MtuBytes} bytes; "
                    + "set --mtu, or raise the underlay's MTU", isTransient: false);
        }
        _sysctls.Apply(request.Interface.Value, hasV6, changes);
        if (link.MtuBytes != request.MtuBytes || MacAddress.From(link.Mac) != request.Mac)
        {
            host.ChangeLink(link.Index, new LinkChange { MtuBytes = request.MtuBytes, Mac = request.Mac.ToPhysical() });
            changes.Add($"{request.Interface}: MTU {request.MtuBytes}, MAC {request.Mac}");
        }
        AddressFamily[] families = [.. request.PodCidrs.Select(c => c.Network.NetFamily).Distinct()];
        var actual = families.SelectMany(f => host.ListRoutes(f)).ToArray();
        var clusterCidrs = request.Features.Any(f => f.RoutesPods) ? [] : request.ClusterCidrs;
        var plan = GatewayPlan.Of(request.PodCidrs, clusterCidrs, link.Index, actual, request.Features.SelectMany(f => f.GatewayRoutes), request.Bypassed);
        SyncAddresses(request, plan, link, changes);
        if (!link.IsUp)
        {
            host.ChangeLink(link.Index, new LinkChange { Up = true });
            changes.Add($"{request.Interface} set up");
        }
        Route[] routes = [.. families.SelectMany(family => AddRoutes(request, plan, family, link, changes))];
        WriteRuleset(request, plan, changes);
        var network = new HostNetwork(
            host, connections, _sysctls, _featureTables, [.. actual.Where(r => r.LinkIndex == link.Index).Select(GatewayPlan.DestinationOf)], changes)
        {
            Bypassed = [.. request.Bypassed],
        };
        foreach (var feature in request.Features)
        {
            feature.Apply(network, _applied.GetValueOrDefault(feature.GetType()));
            _applied[feature.GetType()] = feature;
        }
        // Delete stale routes last, because a feature may have taken one over.
        foreach (var stale in families.SelectMany(family => ListManagedRoutes(family, link)).Where(r => !routes.Any(desired => IsSame(r, desired))))
        {
            host.DeleteRoute(stale);
            changes.Add($"{request.Interface}: route to {stale.Destination} removed");
        }
        return new GatewayResult(changes.ToImmutable(), [.. plan.ForeignRoutes.Select(Format)])
        {
            Conflicts = new RouteConflictScan(host, request, link).Run(),
        };
    }

    private void SyncAddresses(GatewayRequest request, GatewayPlan plan, Link link, ImmutableArray<string>.Builder changes)
    {
        InterfaceAddress[] desired = [.. plan.Addresses.Select(a => new InterfaceAddress
        {
            LinkIndex = link.Index,
            Address = a.Value.ToIPAddress(),
            PrefixLength = a.Value.Width,
            Flags = a.Value.IsV6 ? AddressFlags.NoDad : 0,
            // Only the routes to pods may use the host's source address. IPv6 avoids a deprecated address as source, unless a route names it.
            IsDeprecated = a.Value.IsV6 && a.IsHostSource,
        })];
        var actual = host.ListAddresses(link.Index);
        foreach (var extra in actual.Where(a => a.Scope == AddressScope.Universe && !desired.Any(w => w.Address.Equals(a.Address))))
        {
            host.DeleteAddress(extra);
            changes.Add($"{request.Interface}: address {extra.Address} removed");
        }
        foreach (var missing in desired.Where(w => !actual.Any(a => a.Address.Equals(w.Address) && a.PrefixLength == w.PrefixLength)))
        {
            host.ReplaceAddress(missing);
            changes.Add($"{request.Interface}: address {missing.Address} added");
        }
    }

    // Write only what differs: each write makes Open vSwitch reread the kernel's routes, and wakes every netlink listener.
    private Route[] AddRoutes(GatewayRequest request, GatewayPlan plan, AddressFamily family, Link link, ImmutableArray<string>.Builder changes)
    {
        var isV6 = family == AddressFamily.InterNetworkV6;
        var neighbour = new Neighbour
        {
            LinkIndex = link.Index, Address = GatewayLayout.NextHop(isV6).ToIPAddress(), Mac = VirtualMac.Value.ToPhysical(),
            State = NeighbourStates.Permanent,
        };
        if (!host.ListNeighbours(family).Any(n => n.LinkIndex == neighbour.LinkIndex && n.Address.Equals(neighbour.Address)
                && n.State == neighbour.State && Equals(n.Mac, neighbour.Mac)))
            host.ReplaceNeighbour(neighbour);
        Route[] desired =
        [
            .. plan.Routes.Where(r => r.Destination.IsV6 == isV6).Select(r => new Route
            {
                Destination = ToNetwork(r.Destination), Gateway = r.NextHop.ToIPAddress(), OnLink = true,
                LinkIndex = link.Index, Source = r.Source.ToIPAddress(),
                Metric = GatewayPlan.Metric,
            }),
        ];
        var actual = ListManagedRoutes(family, link);
        foreach (var missing in desired.Where(w => !actual.Any(r => IsSame(r, w))))
        {
            host.ReplaceRoute(missing);
            changes.Add($"{request.Interface}: route to {missing.Destination} added");
        }
        return desired;
    }

    /// <summary>Fabric's routes through the gateway device, found by their next hop.</summary>
    private Route[] ListManagedRoutes(AddressFamily family, Link link) =>
        [.. host.ListRoutes(family, linkIndex: link.Index)
            .Where(r => GatewayLayout.NextHop(family == AddressFamily.InterNetworkV6).ToIPAddress().Equals(r.Gateway))];

    private static bool IsSame(Route a, Route b) => a.Destination.Equals(b.Destination) && Equals(a.Source, b.Source) && a.Metric == b.Metric;

    private string Format(Route route) => route.Format(route.LinkIndex == 0 ? null : host.FindLink(route.LinkIndex));

    private void WriteRuleset(GatewayRequest request, GatewayPlan plan, ImmutableArray<string>.Builder changes)
    {
        var spec = new NodeRulesetSpec
        {
            GatewayDevice = request.Interface.Value,
            ClusterCidrs = [.. request.ClusterCidrs.Select(ToNetwork)],
            NoMasqueradeCidrs = [.. request.NoMasqueradeCidrs.Select(ToNetwork)],
            // Address 2 of a pod CIDR is the host's source address towards pods.
            HostIdentityV4 = request.PodCidrs.Where(c => !c.IsV6).Select(c => c.At(2).ToIPAddress()).FirstOrDefault(),
            HostIdentityV6 = request.PodCidrs.Where(c => c.IsV6).Select(c => c.At(2).ToIPAddress()).FirstOrDefault(),
            OverlayUdpPort = request.Overlay == OverlayKind.Gre ? null : request.OverlayPort,
            Vteps = [.. request.Vteps.Select(v => v.ToIPAddress())],
            HasKernelDatapath = !isUserspace,
            PortMappings = [.. request.HostPorts.Select(MappingOf)],
            ServiceCidrs = [.. request.ServiceCidrs.Select(ToNetwork)],
            OthersNetworks = [.. plan.ForeignSubnets.Select(ToNetwork)],
        };
        spec = request.Features.Aggregate(spec, (rules, feature) => feature.AddRules(rules));
        // Host ports on 127.0.0.1 need route_localnet. Enable it only while the rules drop pods' packets to 127.0.0.0/8.
        var localnet = $"net/ipv4/conf/{request.Interface}/route_localnet";
        if (!spec.TranslatesLoopback)
            _sysctls.Set(localnet, "0", changes);
        if (_table.Write(NodeRuleset.Render(spec)))
            changes.Add("nft table inet fabric replaced");
        if (spec.TranslatesLoopback)
            _sysctls.Set(localnet, "1", changes);
        FlushHostPortConnections(request);
    }

    /// <summary>Deletes stale UDP conntrack entries of new host ports. It runs after the rules are written, so that no datagram recreates them.</summary>
    private void FlushHostPortConnections(GatewayRequest request)
    {
        var added = request.HostPorts.Except(_hostPorts).Where(p => p.Port.Protocol == "udp").ToArray();
        if (added.Length > 0)
        {
            var localAddresses = host.ListAddresses().Select(a => a.Address).ToHashSet();
            foreach (var port in added.GroupBy(p => p.Port.Port))
            {
                var pods = port.Select(p => p.Pod.ToIPAddress()).ToHashSet();
                connections.ForgetDatagrams(port.Key, (destination, replySource) => localAddresses.Contains(destination) && !pods.Contains(replySource));
            }
        }
        _hostPorts = request.HostPorts;
    }

    private static NodePortMapping MappingOf(PodHostPort port) => new()
    {
        Protocol = port.Port.Protocol,
        Port = port.Port.Port,
        Address = port.Port.Address is { } address && address.Bits != 0 ? address.ToIPAddress() : null,
        Target = port.Pod.ToIPAddress(),
        TargetPort = port.Port.ContainerPort,
    };

    public static IPNetwork ToNetwork(Cidr cidr) => new(cidr.Network.ToIPAddress(), cidr.PrefixLength);

    public void Dispose()
    {
        _table.Dispose();
        _featureTables.Dispose();
    }
}
