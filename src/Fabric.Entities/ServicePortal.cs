using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>
/// Where the host sends connections to Services that are not to a ClusterIP: to a node port, an external address or a load balancer's. Host and bridge alone
/// know these addresses, so whichever address the client asked, the bridge finds the Service by the number of its frontend.
/// </summary>
/// <param name="Port">32,768 and above.</param>
public readonly record struct ServicePortal(IpAddress Address, ushort Port)
{
    // 32 addresses of 32,768 ports each have room for every frontend.
    private const int PortBits = 15;

    private const uint First = 64, FirstRestricted = 96;

    private static readonly (Cidr V4, Cidr V6) s_link = (Cidr.Parse("169.254.1.0/24"), Cidr.Parse("100::/120"));

    /// <summary>The addresses between host and bridge, which no other machine can have. The host's routes lead them to the bridge.</summary>
    public static Cidr Link(bool isV6) => isV6 ? s_link.V6 : s_link.V4;

    /// <summary>Whom endpoints on the host's network see as client: the bridge, which passes their answers on.</summary>
    public static IpAddress Client(bool isV6) => Link(isV6).At(3);

    /// <param name="isRestricted">For a load balancer's addresses, if only some clients may use them.</param>
    public static ServicePortal Of(uint frontend, bool isV6, bool isRestricted)
    {
        var first = isRestricted ? FirstRestricted : First;
        return new ServicePortal(Link(isV6).At(first + (frontend >> PortBits)), (ushort)(1 << PortBits | frontend & (1 << PortBits) - 1));
    }
}
