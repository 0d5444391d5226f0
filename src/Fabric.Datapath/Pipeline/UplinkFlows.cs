using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Datapath.Pipeline;

/// <summary>
/// The flows that connect a network's local pods to the LAN on a host interface. Pods use their own MACs there, and pods and external hosts
/// resolve each other by ARP and NDP.
/// </summary>
/// <remarks>
/// Several nodes can connect to one LAN without a loop: frames from the LAN go only to local pods, and a pod's frames leave only through its own
/// node. Pods of other nodes are reached through the tunnels.
/// </remarks>
public static class UplinkFlows
{
    private static readonly EthAddr s_zeroMac = new(0);
    private static readonly EthAddr s_groupBit = new(0x0100_0000_0000);

    /// <summary>The flows of the network itself; none if it has no uplink on this node.</summary>
    public static ImmutableArray<Flow> For(NetworkParameters network)
    {
        ArgumentNullException.ThrowIfNull(network);
        if (network.Uplink is not { } uplink)
            return [];
        var cookie = new Cookie(FlowKind.Bridge, network.OwnerId);
        var flows = ImmutableArray.CreateBuilder<Flow>();
        var classify = Classify(network, PacketSource.Uplink, PipelineTable.ArpNdResponder);
        if (uplink.VlanId is { } vlan)
        {
            flows.Add(Flow(cookie, PipelineTable.Classifier, FlowPriority.Classifier.UplinkTagged,
                Match.Any.From(uplink.Port).VlanVid(vlan), [FlowAction.PopVlan, .. classify]));
            flows.Add(Flow(cookie, PipelineTable.Output, FlowPriority.Output.UplinkTagged,
                Match.Any.InNetwork(network).Reg(RegisterLayout.OutPort, uplink.Port.Value),
                FlowAction.PushVlan(), FlowAction.SetVlan(vlan), FlowAction.Output(RegisterLayout.OutPort)));
        }
        else
        {
            flows.Add(Flow(cookie, PipelineTable.Classifier, FlowPriority.Classifier.UplinkUntagged, Match.Any.From(uplink.Port), [.. classify]));
        }
        AddArpNd(flows, cookie, network, uplink);
        AddSpoofGuard(flows, cookie, network, uplink);
        AddForward(flows, cookie, network, uplink);
        return flows.ToImmutable();
    }

    /// <summary>The additional flows of a pod on a network with an uplink.</summary>
    public static ImmutableArray<Flow> ForPod(NetworkParameters network, PodEndpoint pod)
    {
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(pod);
        if (network.Uplink is not { } uplink)
            return [];
        var cookie = new Cookie(FlowKind.Pod, pod.OwnerId);
        var flows = ImmutableArray.CreateBuilder<Flow>();
        var mac = pod.Mac.ToEthAddr();
        var fromPod = Match.Any.From(pod.Port).EthSrc(mac);
        var fromUplink = Match.Any.FromSource(PacketSource.Uplink).InNetwork(network);
        var toPod = new[] { FlowAction.Load(RegisterLayout.OutPort, pod.Port.Value), Goto(PipelineTable.Output) };
        foreach (var address in pod.Addresses)
        {
            // ARP and NDP requests from the LAN reach the pod itself, so allow its replies.
            flows.Add(Flow(cookie, PipelineTable.SpoofGuard, FlowPriority.SpoofGuard.OwnArpNd, address.IsV6
                ? fromPod.Icmp6().Ipv6Src(address.ToIPAddress()).IcmpV6Type(NdType.Advertisement).IcmpV6Code(0).NdTarget(address.ToIPAddress())
                : fromPod.Arp().ArpOp(2).ArpSpa(address.ToIPAddress()).ArpSha(mac), Goto(PipelineTable.ArpNdResponder)));
            flows.Add(Flow(cookie, PipelineTable.ArpNdResponder, FlowPriority.ArpNdResponder.UplinkToPod, fromUplink.ArpNdRequestFor(address), toPod));
            if (!address.IsV6)
                flows.Add(Flow(cookie, PipelineTable.ArpNdResponder, FlowPriority.ArpNdResponder.UplinkAnnouncement,
                    Match.Any.From(pod.Port).ArpNdRequestFor(address), [.. OutputTo(uplink)]));
            // The sender and the pod are on one LAN, so MACs and TTL stay unchanged.
            flows.Add(Flow(cookie, PipelineTable.Forward, FlowPriority.Forward.UplinkFromExternal, fromUplink.To(address),
                FlowAction.Load(RegisterLayout.OutPort, pod.Port.Value), Goto(AfterForward)));
        }
        // Match by MAC, because a neighbor advertisement may be sent to the pod's link-local address.
        if (pod.Addresses.Any(a => a.IsV6))
        {
            flows.Add(Flow(cookie, PipelineTable.ArpNdResponder, FlowPriority.ArpNdResponder.UplinkToPod,
                fromUplink.Icmp6().IcmpV6Type(NdType.Advertisement).EthDst(mac), toPod));
        }
        return flows.ToImmutable();
    }

    /// <summary>The additional flows of a peer on a network with an uplink. Its pods' addresses resolve to the virtual MAC.</summary>
    public static ImmutableArray<Flow> ForPeer(NetworkParameters network, Peer peer)
    {
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(peer);
        var cookie = new Cookie(FlowKind.Peer, peer.OwnerId);
        return network.Uplink is null ? [] : [.. peer.PodCidrs.SelectMany(b => new[] { ReplyFlow(cookie, network, b), DropSpoofed(cookie, network, b) })];
    }

    private static void AddArpNd(ImmutableArray<Flow>.Builder flows, Cookie cookie, NetworkParameters network, Uplink uplink)
    {
        const PipelineTable table = PipelineTable.ArpNdResponder;
        var fromPod = Match.Any.FromSource(PacketSource.Pod).InNetwork(network);
        var fromUplink = Match.Any.FromSource(PacketSource.Uplink).InNetwork(network);
        foreach (var external in uplink.ExternalCidrs)
            flows.Add(Flow(cookie, table, FlowPriority.ArpNdResponder.UplinkExternalAddress, fromPod.ArpNdRequestFor(external), [.. OutputTo(uplink)]));
        foreach (var block in uplink.Blocks)
            flows.Add(ReplyFlow(cookie, network, block));
        foreach (var v6 in Families(network))
        {
            foreach (var resolve in ArpNdMatches(v6))
            {
                flows.Add(Flow(cookie, table, FlowPriority.ArpNdResponder.UplinkOtherAddress, resolve(fromPod), [.. OutputTo(uplink)]));
                flows.Add(Flow(cookie, table, FlowPriority.ArpNdResponder.UplinkOtherAddress, resolve(fromUplink)));
            }
            // Admit any unicast MAC, because pods and external hosts address each other directly.
            flows.Add(Flow(cookie, table, FlowPriority.ArpNdResponder.UplinkToExternal,
                Family(v6).InNetwork(network).EthDst(s_zeroMac, s_groupBit), Goto(PipelineTable.Conntrack)));
        }
    }

    /// <summary>Drops packets from the LAN that spoof a pod's address, because policies identify pods by address.</summary>
    private static void AddSpoofGuard(ImmutableArray<Flow>.Builder flows, Cookie cookie, NetworkParameters network, Uplink uplink)
    {
        foreach (var external in uplink.ExternalCidrs)
        {
            flows.Add(Flow(cookie, PipelineTable.ArpNdResponder, FlowPriority.ArpNdResponder.UplinkExternalSource,
                Match.Any.FromSource(PacketSource.Uplink).InNetwork(network).From(external).EthDst(s_zeroMac, s_groupBit), Goto(PipelineTable.Conntrack)));
        }
        foreach (var block in uplink.Blocks)
            flows.Add(DropSpoofed(cookie, network, block));
    }

    /// <summary>The matches for ARP or neighbor discovery packets.</summary>
    private static Func<Match, Match>[] ArpNdMatches(bool v6) => v6
        ? [m => m.Icmp6().IcmpV6Type(NdType.Solicitation), m => m.Icmp6().IcmpV6Type(NdType.Advertisement)]
        : [m => m.Arp()];

    private static void AddForward(ImmutableArray<Flow>.Builder flows, Cookie cookie, NetworkParameters network, Uplink uplink)
    {
        const PipelineTable table = PipelineTable.Forward;
        FlowAction[] toUplink = [FlowAction.Load(RegisterLayout.OutPort, uplink.Port.Value), Goto(AfterForward)];
        flows.Add(Flow(cookie, table, FlowPriority.Forward.UplinkNotLocal, Match.Any.FromSource(PacketSource.Uplink).InNetwork(network)));
        var fromPod = Match.Any.FromSource(PacketSource.Pod).InNetwork(network);
        foreach (var external in uplink.ExternalCidrs)
            flows.Add(Flow(cookie, table, FlowPriority.Forward.UplinkExternalInBlock, fromPod.To(external), toUplink));
        // The virtual router answers for the whole block, also for addresses that no pod has now.
        foreach (var block in uplink.Blocks)
            flows.Add(Flow(cookie, table, FlowPriority.Forward.UplinkUnusedAddress, fromPod.To(block)));
        foreach (var v6 in Families(network))
            flows.Add(Flow(cookie, table, FlowPriority.Forward.ToUplink, Family(v6).FromSource(PacketSource.Pod).InNetwork(network), toUplink));
    }

    private static IEnumerable<bool> Families(NetworkParameters network) => network.ClusterCidrs.Select(c => c.IsV6).Distinct().Order();

    private static Flow ReplyFlow(Cookie cookie, NetworkParameters network, Cidr block) =>
        ArpNdResponder.ReplyFlow(cookie, FlowPriority.ArpNdResponder.UplinkPodAddress,
            Match.Any.FromSource(PacketSource.Pod).InNetwork(network), network, block);

    private static Flow DropSpoofed(Cookie cookie, NetworkParameters network, Cidr block) =>
        Flow(cookie, PipelineTable.ArpNdResponder, FlowPriority.ArpNdResponder.UplinkSourceInBlock,
            Match.Any.FromSource(PacketSource.Uplink).InNetwork(network).From(block));

    private static ActionList OutputTo(Uplink uplink) =>
        [FlowAction.Load(RegisterLayout.OutPort, uplink.Port.Value), Goto(PipelineTable.Output)];
}

/// <summary>The connection between a network's local pods and hosts outside the cluster.</summary>
public sealed record Uplink
{
    /// <summary>The port of the node's interface.</summary>
    public required Messages.OfPort Port { get; init; }

    /// <summary>The VLAN tag on the interface; null for untagged frames.</summary>
    public required ushort? VlanId { get; init; }

    /// <summary>The addresses of the network's subnets that no pod can have.</summary>
    public required ImmutableArray<Cidr> ExternalCidrs { get; init; }

    /// <summary>The parts of the network's subnets that this node assigns to its pods.</summary>
    public required ImmutableArray<Cidr> Blocks { get; init; }
}
