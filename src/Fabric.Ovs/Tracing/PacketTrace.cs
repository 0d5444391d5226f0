using System.Collections.Immutable;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Ovs.Tracing;

/// <summary>A packet's path through one bridge's flow tables, and its verdict.</summary>
/// <param name="Steps">The table lookups, in order.</param>
/// <param name="Verdict">The outcome of the trace.</param>
public sealed record PacketTrace(ImmutableArray<TraceStep> Steps, TraceVerdict Verdict)
{
    /// <summary>
    /// Sends a packet through the tables, from table 0, as Open vSwitch does with <c>fail_mode=secure</c>. This is a pure simulation: the
    /// same flows, packet and options always give the same trace.
    /// </summary>
    public static PacketTrace Run(FlowTables tables, Packet packet, TraceOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(tables);
        ArgumentNullException.ThrowIfNull(packet);
        return new PacketTracer(tables, options ?? TraceOptions.Default).Run(packet);
    }

    /// <summary>A line for each step, and one for the verdict.</summary>
    public override string ToString() => string.Join('\n', [.. Steps.Select(step => step.ToString()), Verdict.ToString()]);
}

/// <summary>One table lookup.</summary>
/// <param name="Table">The table.</param>
/// <param name="Flow">The flow that the packet matched; null if there was none.</param>
/// <param name="Before">The packet before the lookup.</param>
/// <param name="After">The packet after the flow's actions, and after the tables to which these resubmit it.</param>
/// <param name="Notes">Additional details, such as the conntrack state, the chosen bucket or a skipped port.</param>
public sealed record TraceStep(byte Table, Flow? Flow, Packet Before, Packet After, ImmutableArray<string> Notes)
{
    /// <summary>What the flow changed.</summary>
    public IEnumerable<FieldChange> Changes => Before.ChangesTo(After);

    /// <summary>The flow, what it changed, and the notes.</summary>
    public override string ToString() =>
        string.Join("; ", [Flow?.ToString() ?? $"table={Table}: no match", .. Changes.Select(change => change.ToString()), .. Notes]);
}

/// <summary>A packet that leaves the bridge.</summary>
/// <param name="Port">The port: LOCAL for the bridge's interface, FLOOD or ALL for many, CONTROLLER for a packet-in.</param>
/// <param name="Packet">
/// The packet as sent (<see cref="Packet.OnTheWire"/>). Tunnel fields apply only if the port is a tunnel; they may be those that the
/// packet came in with.
/// </param>
/// <param name="Flow">The flow that sends it.</param>
public sealed record TraceOutput(OfPort Port, Packet Packet, Flow Flow)
{
    /// <summary>The port and the packet.</summary>
    public override string ToString() => $"sent to port {Port}: {Packet}";
}
