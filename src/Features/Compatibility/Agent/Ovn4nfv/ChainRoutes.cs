using System.Collections.Immutable;
using System.Net.Sockets;
using Fabric.Datapath.Drivers;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>Configures IPv4 routes and forwarding for service chains in running pods. Its few netlink calls block for well under a millisecond.</summary>
/// <remarks>Fabric's routes have their own protocol number, so they can be identified later and other routes are left alone.</remarks>
/// <param name="sysctl">Must be writable, at least under <c>net/</c>.</param>
public sealed class ChainRoutes(Sysctl sysctl)
{
    /// <summary>The protocol number of Fabric's routes. It is free for private use, like all numbers from 5 to 255 that rtnetlink.h does not define.</summary>
    private const byte Protocol = 0xFA;

    private static readonly Cidr[] s_defaultRouteHalves = [new(IpAddress.V4(0), 1), new(IpAddress.V4(0x8000_0000), 1)];

    /// <summary>Applies the given configuration to a pod.</summary>
    /// <param name="interfaces">All of the pod's interfaces that a chain has ever used.</param>
    /// <param name="bypassCidrs">Destinations that keep using the pod's original default route, even if a chain takes all other traffic.</param>
    /// <returns>The error; null on success.</returns>
    public string? Apply(SandboxRef sandbox, ImmutableSortedDictionary<InterfaceName, ServiceChainConfig> interfaces, ImmutableArray<Cidr> bypassCidrs)
    {
        using var pod = LinuxSandbox.Find(sandbox);
        if (pod is null)
            return $"the pod's network namespace {sandbox.Path} can't be opened: mount that directory in the agent's container at the same path";
        try
        {
            using var netlink = RouteNetlink.OpenIn(pod);
            var links = netlink.ListLinks().ToDictionary(l => l.Name, l => l.Index, StringComparer.Ordinal);
            var present = interfaces.Where(i => links.ContainsKey(i.Key.Value)).ToArray();
            SetRoutes(netlink, [.. present.SelectMany(i => i.Value.Routes.SelectMany(r => RoutesOf(r, links[i.Key.Value])))], bypassCidrs);
            pod.Run(() =>
            {
                foreach (var (name, config) in present)
                {
                    // An interface that does not forward for a chain is reset to the namespace's default.
                    var defaultValue = sysctl.Read("net/ipv4/conf/default/forwarding");
                    sysctl.Set($"net/ipv4/conf/{name}/forwarding", config.Forwards ? "1" : defaultValue);
                }
                return true;
            });
            return null;
        }
        catch (Exception e) when (e is NetlinkException or SystemCallException)
        {
            return e.Message;
        }
    }

    private static void SetRoutes(RouteNetlink netlink, List<Route> desired, ImmutableArray<Cidr> bypassCidrs)
    {
        var existing = netlink.ListRoutes(AddressFamily.InterNetwork);
        if (desired.Exists(r => r.Destination.PrefixLength == 1) && existing.FirstOrDefault(r => r.Destination.PrefixLength == 0) is { } defaultRoute)
        {
            desired.AddRange(bypassCidrs.Where(c => !c.IsV6).Select(c => new Route
            {
                Destination = new(c.Network.ToIPAddress(), c.PrefixLength), Gateway = defaultRoute.Gateway, OnLink = true,
                LinkIndex = defaultRoute.LinkIndex, Protocol = Protocol,
            }));
        }
        foreach (var stale in existing.Where(r => r.Protocol == Protocol && !desired.Exists(w => IsSame(w, r))))
            netlink.DeleteRoute(stale);
        // If the pod has its own route to the same destination, keep it.
        foreach (var missing in desired.Where(w => !existing.Any(r => r.Destination.Equals(w.Destination) && (r.Protocol != Protocol || IsSame(w, r)))))
            netlink.ReplaceRoute(missing);
    }

    private static bool IsSame(Route a, Route b) => a.Destination.Equals(b.Destination) && Equals(a.Gateway, b.Gateway) && a.LinkIndex == b.LinkIndex;

    /// <summary>Splits a default route into two /1 routes, which override the pod's default route without replacing it.</summary>
    private static IEnumerable<Route> RoutesOf(PodRoute route, int link) =>
        (route.Destination.PrefixLength == 0 ? s_defaultRouteHalves : [route.Destination]).Select(to => new Route
        {
            Destination = new(to.Network.ToIPAddress(), to.PrefixLength), Gateway = route.Gateway?.ToIPAddress(),
            OnLink = true, LinkIndex = link, Protocol = Protocol,
        });
}
