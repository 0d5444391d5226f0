using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Datapath.Pipeline;

/// <summary>
/// The bridge's base flows: table defaults, connection tracking, and the ARP and NDP responder. They forward nothing without the flows of pods, peers
/// and the gateway.
/// </summary>
public static class BridgeFlows
{
    /// <summary>The flows, in table order. Deterministic: equal input gives equal flows in equal order.</summary>
    public static ImmutableArray<Flow> For(NetworkParameters network)
    {
        ArgumentNullException.ThrowIfNull(network);
        var cookie = new Cookie(FlowKind.Bridge, network.OwnerId);
        var flows = ImmutableArray.CreateBuilder<Flow>();
        AddAdmission(flows, cookie);
        ArpNdResponder.AddTo(flows, cookie, network);
        AddConntrack(flows, cookie);
        AddFallThrough(flows, cookie, PipelineTable.EgressAdmin, PipelineTable.EgressPolicy, PipelineTable.EgressDefault, PipelineTable.Forward);
        AddForward(flows, cookie, network);
        AddFallThrough(flows, cookie, PipelineTable.IngressAdmin, PipelineTable.IngressPolicy, PipelineTable.IngressDefault, PipelineTable.Commit);
        AddCommit(flows, cookie);
        flows.Add(Flow(cookie, PipelineTable.Output, FlowPriority.Default, Match.Any,
            FlowAction.Output(RegisterLayout.OutPort)));
        return flows.ToImmutable();
    }

    /// <summary>
    /// The flows that an additional network needs beyond <see cref="For"/>. They answer its ARP requests and neighbor solicitations, and drop packets
    /// to its unused addresses. The other base flows are shared, and read the VNI and zone from registers.
    /// </summary>
    public static ImmutableArray<Flow> ForExtraNetwork(NetworkParameters network)
    {
        ArgumentNullException.ThrowIfNull(network);
        var cookie = new Cookie(FlowKind.Bridge, network.OwnerId);
        var flows = ImmutableArray.CreateBuilder<Flow>();
        ArpNdResponder.AddReplyFlows(flows, cookie, network);
        AddNetworkDrops(flows, cookie, network);
        return flows.ToImmutable();
    }

    private static void AddAdmission(ImmutableArray<Flow>.Builder flows, Cookie cookie)
    {
        // Drop tagged frames: Open vSwitch matches the protocol inside an 802.1Q tag, so a tagged frame would pass if its content does.
        flows.Add(Flow(cookie, PipelineTable.Classifier, FlowPriority.Classifier.TaggedFrame,
            Match.Any.VlanTci(0x1000, 0x1000)));
        flows.Add(Flow(cookie, PipelineTable.Classifier, FlowPriority.Default, Match.Any));
        foreach (var type in NdType.All)
        {
            flows.Add(Flow(cookie, PipelineTable.SpoofGuard, FlowPriority.SpoofGuard.NeighbourDiscovery,
                Match.Any.Icmp6().IcmpV6Type(type)));
        }

        flows.Add(Flow(cookie, PipelineTable.SpoofGuard, FlowPriority.Default, Match.Any));
    }

    private static void AddConntrack(ImmutableArray<Flow>.Builder flows, Cookie cookie)
    {
        var track = FlowAction.Ct(zoneField: RegisterLayout.Zone, table: (byte)PipelineTable.ConntrackState);
        flows.Add(Flow(cookie, PipelineTable.Conntrack, FlowPriority.Conntrack.Track, Family(v6: false), track));
        flows.Add(Flow(cookie, PipelineTable.Conntrack, FlowPriority.Conntrack.Track, Family(v6: true), track));
        flows.Add(Flow(cookie, PipelineTable.Conntrack, FlowPriority.Default, Match.Any));

        flows.Add(State(FlowPriority.ConntrackState.Invalid, CtStates.Inv | CtStates.Trk));
        flows.Add(State(FlowPriority.ConntrackState.Tracked, CtStates.Trk, Goto(AfterConntrackState)));
        flows.Add(Flow(cookie, PipelineTable.ConntrackState, FlowPriority.Default, Match.Any));
        flows.Add(Flow(cookie, PipelineTable.MidStream, FlowPriority.Default, Match.Any, Goto(AfterConntrackState)));

        Flow State(ushort priority, CtStates set, params ReadOnlySpan<FlowAction> actions) =>
            Flow(cookie, PipelineTable.ConntrackState, priority, Match.Any.CtState(set), actions);
    }

    /// <summary>Adds default flows that pass unmatched packets from each policy table to the next.</summary>
    private static void AddFallThrough(ImmutableArray<Flow>.Builder flows, Cookie cookie, params ReadOnlySpan<PipelineTable> tables)
    {
        for (var i = 1; i < tables.Length; i++)
            flows.Add(Flow(cookie, tables[i - 1], FlowPriority.Default, Match.Any, Goto(tables[i])));
    }

    private static void AddForward(ImmutableArray<Flow>.Builder flows, Cookie cookie, NetworkParameters network)
    {
        AddNetworkDrops(flows, cookie, network);
        flows.Add(Flow(cookie, PipelineTable.Forward, FlowPriority.Default, Match.Any));
    }

    private static void AddNetworkDrops(ImmutableArray<Flow>.Builder flows, Cookie cookie, NetworkParameters network)
    {
        // Drop tunnel packets to non-local addresses. Otherwise a peer could bypass masquerading through this node.
        flows.Add(Flow(cookie, PipelineTable.Forward, FlowPriority.Forward.FromTunnel,
            Match.Any.FromSource(PacketSource.Tunnel).InNetwork(network)));
        foreach (var block in network.ClusterCidrs)
        {
            flows.Add(Flow(cookie, PipelineTable.Forward, FlowPriority.Forward.UnknownInCluster,
                Match.Any.InNetwork(network).To(block)));
        }
    }

    private static void AddCommit(ImmutableArray<Flow>.Builder flows, Cookie cookie)
    {
        foreach (var v6 in new[] { false, true })
        {
            Add(FlowPriority.Commit.FromGateway, New().FromSource(PacketSource.Gateway), fromGateway: 1);
            Add(FlowPriority.Commit.New, New(), fromGateway: 0);
            // These packets match a connection's original tuple, but arrive from a different source than its first packet. A new connection is
            // reusing the tuple, so update the mark that routes its replies.
            Add(FlowPriority.Commit.TupleReused, Established(mark: 0).FromSource(PacketSource.Gateway), fromGateway: 1);
            Add(FlowPriority.Commit.TupleReused, Established(mark: 1).FromSource(PacketSource.Tunnel), fromGateway: 0);
            Add(FlowPriority.Commit.TupleReused, Established(mark: 1).FromSource(PacketSource.Pod), fromGateway: 0);

            Match New() => Family(v6).CtState(CtStates.New | CtStates.Trk);

            Match Established(uint mark) =>
                Family(v6).CtState(CtStates.Est | CtStates.Trk, CtStates.Rpl).Reg(ConntrackLayout.FromGateway, mark);
        }

        flows.Add(Flow(cookie, PipelineTable.Commit, FlowPriority.Default, Match.Any, Goto(PipelineTable.Output)));

        void Add(ushort priority, Match match, uint fromGateway) => flows.Add(Flow(cookie, PipelineTable.Commit, priority, match,
            FlowAction.Ct(commit: true, zoneField: RegisterLayout.Zone, exec:
            [
                FlowAction.Load(ConntrackLayout.FromGateway, fromGateway),
                FlowAction.Move(RegisterLayout.IngressRule, ConntrackLayout.IngressRule),
                FlowAction.Move(RegisterLayout.EgressRule, ConntrackLayout.EgressRule),
            ]),
            Goto(PipelineTable.Output)));
    }
}
