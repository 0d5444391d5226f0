namespace Fabric.VirtualIps;

/// <summary>The routes of virtual IPs on the admin socket.</summary>
public static class VirtualIpPaths
{
    public const string Addresses = "/v1/addresses";

    /// <summary>For other agents: takes <c>after</c>, the last event of the stream <c>address-places/CLUSTER</c> that the caller knows.</summary>
    public const string AddressAssignments = "/v1/address-places";
}
