using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>The example of docs/ovs-pipeline.md as the pipeline's input: node 1 of two, with one pod.</summary>
internal static class PipelineExample
{
    internal static readonly NetworkParameters Network = new()
    {
        VirtualMac = VirtualMac.Value,
        Vni = new Vni(7000),
        ConntrackZone = 0xfab,
        ClusterCidrs = [Cidr.Parse("10.244.0.0/16"), Cidr.Parse("fd00:10:244::/48")],
        TunnelPort = new(1),
        OverlayUdpPort = 4789,
        LocalVteps = [IpAddress.Parse("172.30.0.1")],
        Gateway = new GatewayEndpoint
        {
            Port = new(2),
            Mac = MacAddress.Parse("0a:fa:b0:00:01:01"),
            PodCidrs = [Cidr.Parse("10.244.1.0/24"), Cidr.Parse("fd00:10:244:1::/64")],
        },
        OwnerId = 1,
    };

    internal static readonly Peer Peer = new()
    {
        Vteps = [IpAddress.Parse("172.30.0.2")],
        PodCidrs = [Cidr.Parse("10.244.2.0/24"), Cidr.Parse("fd00:10:244:2::/64")],
        OwnerId = 2,
    };

    internal static readonly PodEndpoint Pod = new()
    {
        Port = new(11),
        Mac = MacAddress.Parse("0a:58:0a:f4:01:0b"),
        Addresses = [IpAddress.Parse("10.244.1.11"), IpAddress.Parse("fd00:10:244:1::b")],
        OwnerId = 3,
    };

    /// <summary>What NetworkPolicy default/db adds for the pod db, which has no other flows here.</summary>
    internal static ImmutableArray<Flow> Policy { get; } =
    [
        .. PolicyStates.PolicyFlowsOf(PolicyStates.Of(PolicyStates.BridgeOf(Network, Cidr.Parse("10.96.0.0/12")))
                .WithPod("db", 20, [IpAddress.Parse("10.244.1.20"), IpAddress.Parse("fd00:10:244:1::14")])
                .With(new PoliciesChanged("NetworkPolicy default/db was created",
                    [PolicyStates.Rule(1, PolicyDirection.Ingress, ["pods app=web in namespace default"], new PortRange(PortRange.Tcp, 5432))], [],
                    [new PeerSetChanged("pods app=web in namespace default",
                        [PolicyPeer.Parse("10.244.2.5/32"), PolicyPeer.Parse("fd00:10:244:2::5/128")], [])], [],
                    [new PodPolicies("default", "db", null, false, true, true, [new AppliedRule(1)])], [])))
            .Select(flow => flow with { Cookie = new Cookie(PolicyFeature.FlowKind, 4).Value }),
    ];

    internal static ImmutableArray<Flow> Flows =>
    [
        .. BridgeFlows.For(Network), .. GatewayFlows.For(Network),
        .. PodFlows.For(Network, Pod), .. PeerFlows.For(Network, Peer), .. Policy,
    ];
}
