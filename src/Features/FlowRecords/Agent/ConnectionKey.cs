using Fabric.DomainNames;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.FlowRecords.Agent;

/// <summary>Connections that differ only in their source ports, as the datapath reports them.</summary>
/// <param name="Zone">Their conntrack zone; 0 is the host's.</param>
/// <param name="Target">The destination address after any DNAT.</param>
internal readonly record struct ConnectionKey(ushort Zone, byte Protocol, IpAddress Source, IpAddress Target, ushort Port)
{
    /// <summary>The destination before DNAT; null if it was not translated.</summary>
    public (IpAddress Address, ushort Port)? OriginalTarget { get; init; }

    /// <summary>The source after the host's SNAT; null if it was not translated.</summary>
    public IpAddress? TranslatedSource { get; init; }

    /// <summary>The entry's <c>ct_mark</c>.</summary>
    public uint Mark { get; init; }

    /// <summary>The direction whose policies dropped the packets; null for a conntrack entry.</summary>
    public PolicyDirection? DropDirection { get; init; }

    /// <summary>For dropped packets, the number of the Service frontend that translated them; otherwise 0.</summary>
    public uint Frontend { get; init; }

    /// <summary>Set if the key counts attempts with this outcome. The same key without an outcome counts them as connections.</summary>
    public TrafficOutcome? Outcome { get; init; }

    /// <summary>For failed attempts, whether the host is known not to have translated them, as with a Service without endpoints.</summary>
    public bool IsUntranslated { get; init; }

    /// <summary>Set if the key counts failed DNS lookups.</summary>
    public FailedLookup? Lookup { get; init; }
}

/// <summary>The counts of a key within a time range.</summary>
internal readonly record struct ConnectionSum(DateTimeOffset First, DateTimeOffset Last, TrafficCounts Counts, TcpStatistics? Tcp = null);
