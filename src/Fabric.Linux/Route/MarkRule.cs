using System.Net.Sockets;

namespace Fabric.Linux.Route;

/// <summary>A routing rule that selects a table for packets with a given firewall mark, as <c>ip rule add fwmark MARK lookup TABLE</c> does.</summary>
/// <param name="Priority">Rules with lower numbers come first; that of the main table has 32766.</param>
public sealed record MarkRule(AddressFamily Family, uint Priority, uint Mark, uint Table)
{
    /// <summary>RTPROT_KERNEL (linux/rtnetlink.h). systemd-networkd deletes other programs' rules unless they have this protocol.</summary>
    public const byte KernelProtocol = 2;

    /// <summary>Whether it looks up all other packets instead, as <c>ip rule add not fwmark MARK</c> does.</summary>
    public bool IsInverted { get; init; }

    /// <summary>The rule's origin (RTPROT_*); 0 if unspecified.</summary>
    public byte Protocol { get; init; }
}
