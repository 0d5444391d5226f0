using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Unixctl;

namespace Fabric.Ovs.Tracing;

/// <summary>Traces a packet in a running ovs-vswitchd (<c>ofproto/trace</c>, ovs-vswitchd(8)), without sending it.</summary>
public static class OfprotoTrace
{
    /// <summary>
    /// Traces a packet through a bridge as it is now. The steps and the verdict have the form of <see cref="PacketTrace.Run"/>; actions that this
    /// library can't express are in the step's notes.
    /// </summary>
    /// <param name="connections">
    /// The conntrack results (<c>--ct-next</c>). ofproto/trace uses one mark, one label and one original tuple for all of them, and matches on these
    /// even before the first ct action.
    /// </param>
    /// <param name="flows">
    /// The bridge's flows, if they are known. ofproto/trace prints only the actions that were carried out, so the steps lack the other actions of
    /// flows that are not given here.
    /// </param>
    /// <exception cref="UnixctlException">The daemon does not run, or has no such bridge.</exception>
    /// <exception cref="ArgumentException">The connections differ in mark, label or first packet.</exception>
    public static async Task<PacketTrace> RunAsync(
        UnixctlClient vswitchd, string bridge, Packet packet, IReadOnlyList<ConnectionState> connections, FlowTables? flows,
        CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(vswitchd);
        var text = await vswitchd.CallAsync("ofproto/trace", ArgumentsOf(bridge, packet, connections), cancellation).ConfigureAwait(false);
        return new OfprotoTraceReader(packet, flows ?? FlowTables.Empty).Read(text);
    }

    /// <summary>The command's arguments, for running it manually.</summary>
    /// <exception cref="ArgumentException">The connections differ in mark, label or first packet.</exception>
    public static IReadOnlyList<string> ArgumentsOf(string bridge, Packet packet, IReadOnlyList<ConnectionState> connections)
    {
        ArgumentNullException.ThrowIfNull(packet);
        ArgumentNullException.ThrowIfNull(connections);
        if (connections.DistinctBy(connection => (connection.Mark, connection.Label, ConnectionTracker.WithOriginalTuple(packet, connection))).Skip(1).Any())
            throw new ArgumentException("ofproto/trace takes one mark, one label and one first packet for all connections", nameof(connections));
        var state = connections.Count > 0 ? connections[0] : ConnectionState.New;
        packet = packet.With(OxmField.CtMark, state.Mark).With(OxmField.CtLabel, state.Label);
        // Original-tuple fields are accepted only for a tracked packet. Its actual state comes from --ct-next.
        var tracked = ConnectionTracker.WithOriginalTuple(packet, state);
        if (!ReferenceEquals(tracked, packet)) packet = tracked.With(OxmField.CtState, (uint)(CtStates.New | CtStates.Trk));
        return [bridge, FlowOf(packet), .. connections.SelectMany(connection => new[] { "--ct-next", StateOf(connection) })];
    }

    // Use the names that are unambiguous: ofproto/trace knows tcp_dst, but not tp_dst.
    private static string FlowOf(Packet packet) => string.Join(',', packet.Fields.Where(pair => pair.Key.Matchable).Select(pair =>
        pair.Key == OxmField.InPort
            ? $"in_port={pair.Key.TextOf(pair.Value)}"
            : $"{pair.Key.Name}={pair.Key.TextOf(pair.Value)}"));

    private static string StateOf(ConnectionState connection) =>
        OxmField.CtState.TextOf((uint)(connection.State | CtStates.Trk)).Replace('|', ',');
}
