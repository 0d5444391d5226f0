using System.Net;

namespace Fabric.Ovs.OpenFlow;

/// <summary>Selects the conntrack entries to delete (NXT_CT_FLUSH, Open vSwitch 3.1 and later).</summary>
public sealed record CtFlush
{
    /// <summary>The zone, or null for every zone.</summary>
    public ushort? Zone { get; init; }

    /// <summary>IP protocol; 0 for any, and then no ports may be given.</summary>
    public byte Protocol { get; init; }

    /// <summary>The direction of the connection's first packet.</summary>
    public CtTuple Original { get; init; } = new();

    /// <summary>The opposite direction, after translation.</summary>
    public CtTuple Reply { get; init; } = new();
}

/// <summary>One direction of a connection; a part that is null or 0 matches anything.</summary>
public sealed record CtTuple
{
    /// <summary>Source address.</summary>
    public IPAddress? Source { get; init; }

    /// <summary>Destination address.</summary>
    public IPAddress? Destination { get; init; }

    /// <summary>Source port; not for ICMP.</summary>
    public ushort SourcePort { get; init; }

    /// <summary>Destination port; not for ICMP.</summary>
    public ushort DestinationPort { get; init; }
}
