using Fabric.Messages;

namespace Fabric.Services;

/// <summary>Where a connection to a host port leads. The pod sees the client's own address.</summary>
public static class HostPortRouting
{
    /// <param name="hostPorts">Those of the node that has the address.</param>
    /// <returns>Null if the port is no host port.</returns>
    public static ServiceEndpoint? Route(IEnumerable<PodHostPort> hostPorts, IpAddress address, byte protocol, ushort port)
    {
        var name = protocol switch { PortRange.Tcp => "tcp", PortRange.Udp => "udp", PortRange.Sctp => "sctp", _ => "" };
        var dialled = new HostPort(port, 0, name, address);
        return hostPorts.FirstOrDefault(mapping => mapping.Pod.IsV6 == address.IsV6 && mapping.Port.Overlaps(dialled)) is { } found
            ? new ServiceEndpoint(found.Pod, (ushort)found.Port.ContainerPort)
            : null;
    }
}
