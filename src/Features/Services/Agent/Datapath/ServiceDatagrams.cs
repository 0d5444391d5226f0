using System.Collections.Immutable;
using System.Net;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>
/// Deletes the host's conntrack entries of UDP connections to Services that take a different path than new ones would. A client that never stops sending would
/// otherwise stay on the old path forever.
/// </summary>
internal static class ServiceDatagrams
{
    /// <summary>Called after routes and rules have been applied, so that no datagram takes the old path again.</summary>
    public static void Settle(HostNetwork host, ServiceHostSetup setup, ImmutableArray<ServiceMapping>? before)
    {
        var (now, connections) = (setup.Mappings, host.Connections);
        if (now is null && (before is not null || host.RoutedBefore.Any(to => to == ServicePortal.Link(to.IsV6))))
            connections.ForgetDatagrams((asked, replySource) => IsClusterIp(asked.Address) && replySource.Equals(asked.Address) || IsPortal(replySource));
        else if (now is { } mappings && (before is not { } last || !mappings.Where(IsUdp).SequenceEqual(last.Where(IsUdp))))
            Forget(mappings);

        bool IsClusterIp(IPAddress address) => setup.ServiceCidrs.Any(cidr => cidr.Contains(IpAddress.From(address)));

        void Forget(ImmutableArray<ServiceMapping> mappings)
        {
            var own = host.Netlink.ListAddresses().Select(a => a.Address).ToHashSet();
            var targets = mappings.Where(IsUdp).ToDictionary(m => (m.Address?.ToNet(), m.Target.IsV6, m.Port));
            connections.ForgetDatagrams((asked, replySource) =>
            {
                var (isV6, port) = (asked.AddressFamily == System.Net.Sockets.AddressFamily.InterNetworkV6, (ushort)asked.Port);
                if (IsClusterIp(asked.Address))
                    return !replySource.Equals(asked.Address);
                var hasNodePorts = IPAddress.IsLoopback(asked.Address) ? setup.HasLocalhostPorts && !isV6 : own.Contains(asked.Address);
                return targets.TryGetValue((asked.Address, isV6, port), out var mapping) || hasNodePorts && targets.TryGetValue((null, isV6, port), out mapping)
                    ? !replySource.Equals(mapping.Target.ToNet()) && !replySource.Equals(mapping.OfNode().Target.ToNet())
                    : IsPortal(replySource) && !IsPortal(asked.Address);
            });
        }
    }

    private static bool IsUdp(ServiceMapping mapping) => mapping.Protocol == PortRange.Udp;

    /// <summary>Whether it is a portal: an internal address to which the host translates Service connections, so that they enter the bridge.</summary>
    private static bool IsPortal(IPAddress address) => IpAddress.From(address) is var ip && ServicePortal.Link(ip.IsV6).Contains(ip);
}
