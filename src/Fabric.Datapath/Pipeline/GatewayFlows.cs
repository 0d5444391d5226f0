using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Datapath.Pipeline;

/// <summary>
/// The flows between a network and the host. They recognise the host's packets, send packets to the host, and return the replies of its connections.
/// A network without a gateway has none.
/// </summary>
public static class GatewayFlows
{
    /// <summary>The flows, in table order. Deterministic: equal input gives equal flows in equal order.</summary>
    public static ImmutableArray<Flow> For(NetworkParameters network)
    {
        ArgumentNullException.ThrowIfNull(network);
        if (network.Gateway is not { } gateway)
            return [];
        var cookie = new Cookie(FlowKind.Gateway, network.OwnerId);
        var flows = ImmutableArray.CreateBuilder<Flow>();
        AddClassifier(flows, cookie, network, gateway);
        OverlayGuard.AddTo(flows, cookie, network, network.LocalVteps);
        foreach (var address in gateway.Addresses)
        {
            flows.Add(Flow(cookie, PipelineTable.ArpNdResponder, FlowPriority.ArpNdResponder.OwnAddress,
                Match.Any.From(gateway.Port).ArpNdRequestFor(address)));
        }

        AddForward(flows, cookie, network, gateway);
        return flows.ToImmutable();
    }

    private static void AddClassifier(
        ImmutableArray<Flow>.Builder flows, Cookie cookie, NetworkParameters network, GatewayEndpoint gateway)
    {
        foreach (var block in gateway.PodCidrs)
        {
            flows.Add(Flow(cookie, PipelineTable.Classifier, FlowPriority.Classifier.HostSource,
                Match.Any.From(gateway.Port).From(GatewayEndpoint.HostSourceOf(block)),
                [.. Classify(network, PacketSource.Gateway, PipelineTable.ArpNdResponder, fromNode: true)]));
        }

        flows.Add(Flow(cookie, PipelineTable.Classifier, FlowPriority.Classifier.KnownSource,
            Match.Any.From(gateway.Port), [.. Classify(network, PacketSource.Gateway, PipelineTable.ArpNdResponder)]));
    }

    private static void AddForward(
        ImmutableArray<Flow>.Builder flows, Cookie cookie, NetworkParameters network, GatewayEndpoint gateway)
    {
        var toGateway = ToGateway(network, gateway, AfterForward);
        // Return these replies to the host, whether they come from a pod or a tunnel. Otherwise they would reach the client without reverse NAT.
        flows.Add(Flow(cookie, PipelineTable.Forward, FlowPriority.Forward.ReplyToGateway,
            Match.Any.InNetwork(network).CtState(CtStates.Rpl | CtStates.Trk).Reg(ConntrackLayout.FromGateway, 1), [.. toGateway]));
        foreach (var address in gateway.Addresses)
        {
            flows.Add(Flow(cookie, PipelineTable.Forward, FlowPriority.Forward.LocalAddress,
                Match.Any.InNetwork(network).To(address), [.. toGateway]));
        }

        foreach (var v6 in FamiliesOf(gateway))
        {
            flows.Add(Flow(cookie, PipelineTable.Forward, FlowPriority.Forward.External,
                Family(v6).FromSource(PacketSource.Pod).InNetwork(network), [.. toGateway]));
        }
    }

    private static IEnumerable<bool> FamiliesOf(GatewayEndpoint gateway) =>
        gateway.PodCidrs.Select(block => block.IsV6).Distinct().Order();
}

/// <summary>The host's end of the network: an internal port of the bridge.</summary>
public sealed record GatewayEndpoint
{
    public required Messages.OfPort Port { get; init; }

    /// <summary>Its pinned hardware address.</summary>
    public required MacAddress Mac { get; init; }

    /// <summary>This node's pod CIDRs. In each, address 1 is the gateway, and address 2 the host's source address towards pods.</summary>
    public required ImmutableArray<Cidr> PodCidrs { get; init; }

    /// <summary>The gateway device's addresses: addresses 1 and 2 of every pod CIDR.</summary>
    public IEnumerable<IpAddress> Addresses => PodCidrs.SelectMany(cidr => new[] { GatewayOf(cidr), HostSourceOf(cidr) });

    /// <summary>The pods' next hop, and the address that masquerading chooses: address 1 of the block.</summary>
    public static IpAddress GatewayOf(Cidr podCidr) => podCidr.At(1);

    /// <summary>The host's source address towards pods: address 2 of the block.</summary>
    public static IpAddress HostSourceOf(Cidr podCidr) => podCidr.At(2);
}
