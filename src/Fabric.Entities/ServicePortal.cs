using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>
/// The node-internal address and port to which the host translates connections to a NodePort, external IP or LoadBalancer IP. It encodes the
/// number of the frontend (a Service port), so the bridge finds the Service whichever address the client used.
/// </summary>
/// <param name="Port">32,768 and above.</param>
public readonly record struct ServicePortal(IpAddress Address, ushort Port)
{
    // A frontend's number selects one of 32 addresses, and one of that address's 32,768 ports.
    private const int PortBits = 15;

    private const uint FirstAddressIndex = 64, FirstRestrictedIndex = 96;

    private static readonly (Cidr V4, Cidr V6) s_subnets = (Cidr.Parse("169.254.1.0/24"), Cidr.Parse("100::/120"));

    /// <summary>The subnet used only between the host and the bridge. The host routes it to the bridge, and no other host can use it.</summary>
    public static Cidr Subnet(bool isV6) => isV6 ? s_subnets.V6 : s_subnets.V4;

    /// <summary>The source address that hostNetwork endpoints see. Replies to it return through the bridge.</summary>
    public static IpAddress SnatAddress(bool isV6) => Subnet(isV6).At(3);

    /// <summary>The source address under which conntrack chooses another port for an external client. No packet leaves the bridge with it.</summary>
    public static IpAddress RemapAddress(bool isV6) => Subnet(isV6).At(5);

    /// <summary>The addresses of all portals.</summary>
    public static Cidr Addresses(bool isV6) => new(Subnet(isV6).At(FirstAddressIndex), Subnet(isV6).Network.Width - 6);

    /// <param name="isRestricted">True for LoadBalancer IPs that are limited by <c>loadBalancerSourceRanges</c>.</param>
    public static ServicePortal Of(uint frontend, bool isV6, bool isRestricted)
    {
        var first = isRestricted ? FirstRestrictedIndex : FirstAddressIndex;
        return new ServicePortal(Subnet(isV6).At(first + (frontend >> PortBits)), (ushort)(1 << PortBits | frontend & (1 << PortBits) - 1));
    }
}
