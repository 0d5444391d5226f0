using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Fabric.Entities;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;

namespace Fabric.Bgp.Agent;

/// <summary>Keeps the routes to advertise in a kernel table that no rule looks up, from which the host's own routing daemon redistributes them.</summary>
/// <remarks>The routes point to the gateway device, so the kernel deletes them with it.</remarks>
internal sealed class KernelTableSpeaker(int table) : IBgpSpeaker
{
    /// <summary>Marks Fabric's routes. linux/rtnetlink.h does not assign this number.</summary>
    private const byte Protocol = 179;

    private static readonly AddressFamily[] s_families = [AddressFamily.InterNetwork, AddressFamily.InterNetworkV6];

    private HashSet<IPNetwork>? _written;

    public Task<ImmutableArray<string>> ApplyAsync(BgpPlan plan, ImmutableArray<BgpExport> previousExports, bool isAudit, CancellationToken cancellationToken)
    {
        try
        {
            using var host = RouteNetlink.Open();
            var gateway = host.FindLink(GatewayLayout.Device.Value)?.Index ?? throw new BgpSpeakerException($"the device {GatewayLayout.Device} is missing");
            var present = isAudit || _written is null ? Read(host, gateway) : _written;
            var desired = plan.Routes.Keys.Select(prefix => new IPNetwork(prefix.Network.ToIPAddress(), prefix.PrefixLength)).ToHashSet();
            _written = null;
            foreach (var stale in present.Except(desired))
                host.DeleteRoute(RouteTo(stale, gateway));
            foreach (var missing in desired.Except(present))
                host.ReplaceRoute(RouteTo(missing, gateway));
            _written = desired;
            return Task.FromResult(ImmutableArray<string>.Empty);
        }
        catch (Exception e) when (e is NetlinkException or SystemCallException)
        {
            throw new BgpSpeakerException($"the kernel table {table} can't be written: {e.Message}", e);
        }
    }

    public Task<ImmutableArray<BgpSession>> ReadSessionsAsync(ImmutableArray<BgpNeighbor> neighbors, CancellationToken cancellationToken) =>
        Task.FromResult(ImmutableArray<BgpSession>.Empty);

    public void Dispose()
    {
    }

    /// <summary>Removes the routes that an earlier run of the agent left in other tables.</summary>
    /// <param name="keptTable">The table whose routes are kept; 0 clears all tables.</param>
    public static void Clear(int keptTable)
    {
        using var host = RouteNetlink.Open();
        if (host.FindLink(GatewayLayout.Device.Value) is not { } gateway)
            return;
        foreach (var route in s_families.SelectMany(f => host.ListRoutes(f, table: null, gateway.Index))
            .Where(r => r.Protocol == Protocol && r.Table != keptTable))
            host.DeleteRoute(route);
    }

    private HashSet<IPNetwork> Read(RouteNetlink host, int gateway) =>
        [.. s_families.SelectMany(family => host.ListRoutes(family, (uint)table, gateway))
            .Where(route => route.Protocol == Protocol).Select(route => route.Destination)];

    private Route RouteTo(IPNetwork prefix, int gateway) => new() { Destination = prefix, LinkIndex = gateway, Table = (uint)table, Protocol = Protocol };
}
