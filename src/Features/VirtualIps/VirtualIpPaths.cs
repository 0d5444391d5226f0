namespace Fabric.VirtualIps;

/// <summary>The routes of virtual IPs on the admin socket.</summary>
public static class VirtualIpPaths
{
    public const string Addresses = "/v1/addresses";

    /// <summary>For other agents: takes <c>after</c>, the last event of the stream <c>address-places/CLUSTER</c> that the caller knows.</summary>
    public const string AddressAssignments = "/v1/address-places";

    /// <summary>For the leader: takes <c>interface</c> and <c>addresses</c>, and answers with those that other machines of that link have.</summary>
    public const string AddressProbe = "/v1/address-probe";
}
