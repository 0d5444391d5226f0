using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>The MAC of the virtual router, to which all pod and gateway addresses resolve. It is the same on every node.</summary>
/// <remarks>
/// Pods keep it in their neighbor caches, so it must never change. It is locally administered (IEEE 802c), and not one that Linux or a hypervisor
/// generates.
/// </remarks>
public static class VirtualMac
{
    public static MacAddress Value { get; } = new(0x0A_FA_B0_00_00_01);

    /// <summary>The source MAC that tells the host to reject a packet, because its Service has no endpoints.</summary>
    public static MacAddress RejectMarker { get; } = new(0x0A_FA_B0_00_00_02);

    /// <summary>The source MAC that tells a peer that a tunneled packet has an external client's address.</summary>
    public static MacAddress RelayMarker { get; } = new(0x0A_FA_B0_00_00_05);
}
