using System.Collections.Immutable;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Asks one of the host's links whether other machines have addresses.</summary>
internal sealed class LinkProbe(NetworkNamespace host, TimeProvider time)
{
    private const int Probes = 3;

    /// <summary>RFC 5227 takes up to nine seconds, for links that have just come up. These links are in use, and a Service waits.</summary>
    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(150);

    /// <remarks>It makes system calls, so call it off the event loop.</remarks>
    /// <exception cref="IOException">The link is missing or down.</exception>
    public async Task<ImmutableArray<ForeignAddress>> RunAsync(string name, ImmutableArray<IpAddress> addresses, CancellationToken cancellationToken)
    {
        try
        {
            using var netlink = host.Run(RouteNetlink.Open);
            var link = netlink.FindLink(name) ?? throw new IOException($"the host has no interface {name}");
            // A tunnel has no neighbors to ask.
            if (link.Mac.GetAddressBytes().Length != 6)
                return [];
            using var probe = new AddressProbe(host, link);
            var (silent, found) = (addresses.ToHashSet(), new List<ForeignAddress>());
            for (var round = 0; round < Probes && silent.Count > 0; round++)
            {
                foreach (var address in silent)
                    probe.Send(address.ToIPAddress());
                await Task.Delay(s_interval, time, cancellationToken);
                foreach (var (address, mac) in probe.ReadOwners())
                {
                    if (silent.Remove(IpAddress.From(address)))
                        found.Add(new ForeignAddress(IpAddress.From(address), MacAddress.From(mac)));
                }
            }
            return [.. found.OrderBy(other => other.Address)];
        }
        catch (Exception e) when (e is NetlinkException or SystemCallException)
        {
            throw new IOException(e.Message, e);
        }
    }
}
