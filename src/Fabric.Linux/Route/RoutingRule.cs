using System.Net;
using System.Net.Sockets;

namespace Fabric.Linux.Route;

/// <summary>A routing rule, as <c>ip rule</c> lists it.</summary>
/// <param name="Priority">Rules with lower numbers come first; that of the main table has 32766.</param>
/// <param name="Table">The table that it looks up; 0 if it has another action.</param>
public sealed record RoutingRule(AddressFamily Family, uint Priority, uint Table)
{
    /// <summary>RT_TABLE_LOCAL, which has the routes to the host's own addresses.</summary>
    public const uint LocalTable = 255;

    /// <summary>RTPROT_KERNEL (linux/rtnetlink.h). systemd-networkd deletes other programs' rules unless they have this protocol.</summary>
    public const byte KernelProtocol = 2;

    public RuleAction Action { get; init; } = RuleAction.Lookup;

    /// <summary>Null matches any source.</summary>
    public IPNetwork? Source { get; init; }

    /// <summary>Null matches any destination.</summary>
    public IPNetwork? Destination { get; init; }

    /// <summary>Null matches any device.</summary>
    public string? InputDevice { get; init; }

    public uint Mark { get; init; }

    /// <summary>0 if the rule matches any mark.</summary>
    public uint Mask { get; init; }

    /// <summary>The rule's origin (RTPROT_*); 0 if unspecified.</summary>
    public byte Protocol { get; init; }

    /// <summary>0 matches any IP protocol.</summary>
    public byte IpProtocol { get; init; }

    /// <summary>0 matches any port.</summary>
    public ushort DestinationPort { get; init; }

    /// <summary>Whether it applies to the packets that its selectors don't match.</summary>
    public bool IsInverted { get; init; }

    /// <summary>Whether it has a selector or suppressor that this type lacks, such as a port range.</summary>
    public bool HasUnknownSelectors { get; init; }

    /// <summary>Whether more than a packet's addresses, device and mark decide if it applies.</summary>
    public bool HasOtherSelectors => IpProtocol != 0 || DestinationPort != 0 || IsInverted || HasUnknownSelectors;

    /// <summary>Whether it applies to every packet of its family.</summary>
    public bool MatchesAll => this is { Source: null, Destination: null, InputDevice: null, Mask: 0, HasOtherSelectors: false };

    /// <summary>A rule for packets with exactly this mark, which systemd-networkd leaves alone.</summary>
    public static RoutingRule ForMark(AddressFamily family, uint priority, uint mark, uint table) =>
        new(family, priority, table) { Mark = mark, Mask = uint.MaxValue, Protocol = KernelProtocol };

    /// <summary>The rule in the format of <c>ip rule</c>.</summary>
    public override string ToString()
    {
        var table = Table switch { LocalTable => "local", Route.MainTable => "main", _ => $"{Table}" };
        string?[] words =
        [
            $"{Priority}: {(IsInverted ? "not " : "")}from {Source?.ToString() ?? "all"}", Destination is null ? null : $"to {Destination}",
            Mask == 0 ? null : $"fwmark 0x{Mark:x}/0x{Mask:x}", InputDevice is null ? null : $"iif {InputDevice}",
            IpProtocol == 0 ? null : $"ipproto {IpProtocol}", DestinationPort == 0 ? null : $"dport {DestinationPort}", HasUnknownSelectors ? "…" : null,
            Action == RuleAction.Lookup ? $"lookup {table}" : Action.ToString().ToLowerInvariant(),
        ];
        return string.Join(' ', words.OfType<string>());
    }
}

/// <summary>What a routing rule does (FR_ACT_*, linux/fib_rules.h).</summary>
public enum RuleAction : byte
{
    Lookup = 1,
    Goto = 2,
    Nop = 3,
    Blackhole = 6,
    Unreachable = 7,
    Prohibit = 8,
}
