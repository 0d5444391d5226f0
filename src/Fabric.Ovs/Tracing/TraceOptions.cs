using System.Collections.Immutable;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Ovs.Tracing;

/// <summary>The inputs of a trace other than the flows.</summary>
public sealed record TraceOptions
{
    /// <summary>A new connection, no groups, any port.</summary>
    public static TraceOptions Default { get; } = new();

    /// <summary>
    /// The simulated conntrack results for each <c>ct(table=…)</c> in order, like <c>--ct-next</c> of ofproto/trace. After the last one,
    /// connections are new.
    /// </summary>
    public ImmutableArray<ConnectionState> Connections { get; init; } = [];

    /// <summary>The bridge's groups by number.</summary>
    public ImmutableDictionary<uint, GroupDescription> Groups { get; init; } = ImmutableDictionary<uint, GroupDescription>.Empty;

    /// <summary>The bridge's ports, LOCAL included; null if every port that a flow names counts as existing.</summary>
    public ImmutableHashSet<OfPort>? Ports { get; init; }
}
