using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Datapath.Pipeline;

/// <summary>
/// The flows of one local pod. They accept the pod's packets only with its own MAC and addresses, and send packets to its addresses out of its port.
/// </summary>
public static class PodFlows
{
    /// <summary>The flows, in table order. Deterministic: equal input gives equal flows in equal order.</summary>
    public static ImmutableArray<Flow> For(NetworkParameters network, PodEndpoint pod)
    {
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(pod);
        var cookie = new Cookie(FlowKind.Pod, pod.OwnerId);
        var flows = ImmutableArray.CreateBuilder<Flow>();
        // ActionList.Drop is only the empty list here: a pod without a bandwidth limit gets no meter action.
        flows.Add(Flow(cookie, PipelineTable.Classifier, FlowPriority.Classifier.KnownSource,
            Match.Any.From(pod.Port),
            [.. pod.Meter is { } meter ? [FlowAction.Meter(meter)] : ActionList.Drop, .. Classify(network, PacketSource.Pod, PipelineTable.SpoofGuard)]));
        AddSpoofGuard(flows, cookie, pod);
        foreach (var address in pod.Addresses)
        {
            flows.Add(Flow(cookie, PipelineTable.ArpNdResponder, FlowPriority.ArpNdResponder.OwnAddress,
                Match.Any.From(pod.Port).ArpNdRequestFor(address)));
        }

        foreach (var address in pod.Addresses)
        {
            flows.Add(Flow(cookie, PipelineTable.Forward, FlowPriority.Forward.LocalAddress, Match.Any.InNetwork(network).To(address),
                [.. SetMacs(network, pod), .. DecrementTtl(network), .. OutputTo(pod)]));
        }

        flows.AddRange(RouterFlows.ForPod(network, pod));

        return flows.ToImmutable();
    }

    /// <summary>Sets the source and destination MAC of a frame to the pod.</summary>
    public static ActionList SetMacs(NetworkParameters network, PodEndpoint pod) =>
        [FlowAction.SetField(OxmField.EthSrc, network.VirtualMac.Bits), FlowAction.SetField(OxmField.EthDst, pod.Mac.Bits)];

    internal static ActionList OutputTo(PodEndpoint pod) => [FlowAction.Load(RegisterLayout.OutPort, pod.Port.Value), Goto(AfterForward)];

    private static void AddSpoofGuard(ImmutableArray<Flow>.Builder flows, Cookie cookie, PodEndpoint pod)
    {
        const PipelineTable table = PipelineTable.SpoofGuard;
        var mac = pod.Mac.ToEthAddr();
        var fromPod = Match.Any.From(pod.Port).EthSrc(mac);
        foreach (var address in pod.Addresses.Where(a => !a.IsV6))
        {
            flows.Add(Flow(cookie, table, FlowPriority.SpoofGuard.OwnArpNd,
                fromPod.Arp().ArpOp(1).ArpSpa(address.ToIPAddress()).ArpSha(mac), Goto(PipelineTable.ArpNdResponder)));
        }

        // Allow the link-local source address only for neighbor solicitations: routers do not forward it (RFC 4291, 2.5.6).
        var ndSources = pod.Addresses.Where(a => a.IsV6).ToList();
        if (ndSources.Count > 0)
            ndSources.Add(pod.Mac.LinkLocal());
        foreach (var address in ndSources)
        {
            flows.Add(Flow(cookie, table, FlowPriority.SpoofGuard.OwnArpNd,
                fromPod.Icmp6().Ipv6Src(address.ToIPAddress()).IcmpV6Type(NdType.Solicitation).IcmpV6Code(0).NdSll(mac),
                Goto(PipelineTable.ArpNdResponder)));
        }

        foreach (var address in pod.Addresses)
        {
            flows.Add(Flow(cookie, table, FlowPriority.SpoofGuard.OwnAddress,
                fromPod.From(address), Goto(PipelineTable.ArpNdResponder)));
        }
    }
}

/// <summary>A local pod's interface.</summary>
public sealed record PodEndpoint
{
    /// <summary>Its port on the bridge.</summary>
    public required Messages.OfPort Port { get; init; }

    /// <summary>The hardware address of the pod's end.</summary>
    public required MacAddress Mac { get; init; }

    /// <summary>The pod's own addresses, of either family; link-local ones are derived from the MAC.</summary>
    public required ImmutableArray<IpAddress> Addresses { get; init; }

    /// <summary>The meter that limits the pod's egress bandwidth; null for no limit.</summary>
    public uint? Meter { get; init; }

    /// <summary>The owner id in the cookies of its flows.</summary>
    public ulong OwnerId { get; init; }
}
