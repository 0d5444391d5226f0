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
internal static class ServiceUdpConntrack
{
    /// <summary>Called after routes and rules have been applied, so that no datagram takes the old path again.</summary>
    public static void FlushStale(HostNetwork host, ServiceHostSetup setup, ImmutableArray<ServiceMapping>? before)
    {
        var (current, connections) = (setup.Mappings, host.Connections);
        if (current is null && (before is not null || host.PreviousRoutes.Any(to => to == ServicePortal.Subnet(to.IsV6))))
            connections.ForgetDatagrams((original, replySource) =>
                IsClusterIp(original.Address) && replySource.Equals(original.Address) || IsPortal(replySource));
        else if (current is { } mappings && (before is not { } last || !mappings.Where(IsUdp).SequenceEqual(last.Where(IsUdp))))
            FlushMismatched(mappings);

        bool IsClusterIp(IPAddress address) => setup.ServiceCidrs.Any(cidr => cidr.Contains(IpAddress.From(address)));

        void FlushMismatched(ImmutableArray<ServiceMapping> mappings)
        {
            var hostAddresses = host.Netlink.ListAddresses().Select(a => a.Address).ToHashSet();
            var targets = mappings.Where(IsUdp).ToDictionary(m => (m.Address?.ToIPAddress(), m.Target.IsV6, m.Port));
            connections.ForgetDatagrams((original, replySource) =>
            {
                var (isV6, port) = (original.AddressFamily == System.Net.Sockets.AddressFamily.InterNetworkV6, (ushort)original.Port);
                if (IsClusterIp(original.Address))
                    return !replySource.Equals(original.Address);
                var hasNodePorts = IPAddress.IsLoopback(original.Address) ? setup.HasLocalhostPorts && !isV6 : hostAddresses.Contains(original.Address);
                return targets.TryGetValue((original.Address, isV6, port), out var mapping)
                    || hasNodePorts && targets.TryGetValue((null, isV6, port), out mapping)
                    ? !replySource.Equals(mapping.Target.ToIPAddress()) && !replySource.Equals(mapping.ForHostClients().Target.ToIPAddress())
                    : IsPortal(replySource) && !IsPortal(original.Address);
            });
        }
    }

    private static bool IsUdp(ServiceMapping mapping) => mapping.Protocol == PortRange.Udp;

    /// <summary>Whether it is a portal: an internal address to which the host translates Service connections, so that they enter the bridge.</summary>
    private static bool IsPortal(IPAddress address) => IpAddress.From(address) is var ip && ServicePortal.Subnet(ip.IsV6).Contains(ip);
}
