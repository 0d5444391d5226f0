using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Services;
using Fabric.Services.Agent;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>The Services' flows in docs/ovs-pipeline.md.</summary>
[Trait("Feature", "services")]
public sealed class DocumentedServiceFlowsTests
{
    [Fact]
    public void The_document_shows_exactly_these_flows_and_groups()
    {
        var web = new ServiceFrontend(5, "shop", "web", "", PortRange.Tcp, 80, [new(IpAddress.Parse("10.96.0.5"))], 0,
            [new(IpAddress.Parse("10.244.1.11"), 8080), new(IpAddress.Parse("10.244.2.5"), 8080)]);
        var kept = web with { Id = 6, Addresses = [new(IpAddress.Parse("10.96.0.6"))], AffinitySeconds = 10_800, Endpoints = web.Endpoints[1..] };
        IEnumerable<Flow> flows =
        [
            .. ServiceFlows.For(PipelineExample.Network, 5).Where(IsIpv4),
            .. ServiceFlows.ForPod(PipelineExample.Network, PipelineExample.Pod).Where(IsIpv4),
            .. new[] { web, kept }.SelectMany(f => ServiceFlows.For(PipelineExample.Network, f, ImmutableHashSet<IpAddress>.Empty, 5)),
        ];
        var groups = new[] { web, kept, web with { Id = 7, Endpoints = [] } }.SelectMany(ServiceGroups.For);
        string[] made = [.. flows.OrderBy(f => f.Table).Select(f => f.ToString()), .. groups.Select(g => g.ToString())];
        Assert.Equal(string.Join('\n', made), Documented("services"));
    }

    [Fact]
    public void The_document_shows_exactly_the_flows_for_the_host_and_clients_outside()
    {
        var web = new ServiceFrontend(5, "shop", "web", "", PortRange.Tcp, 80,
            [new(IpAddress.Parse("10.96.0.5")), new(IpAddress.Parse("192.0.2.5"), ServiceAddressKind.LoadBalancer)], 30080, [])
        {
            ExternalPolicy = TrafficPolicy.Local, SourceRanges = [Cidr.Parse("198.51.100.0/24")],
        };
        IEnumerable<Flow> flows =
        [
            .. HostServiceFlows.For(PipelineExample.Network, 5).Where(IsIpv4),
            .. HostServiceFlows.For(PipelineExample.Network, web, ImmutableHashSet<IpAddress>.Empty, 5),
            HostServiceFlows.MasqueradeTo(Cidr.Parse("10.244.3.0/24"), new Cookie(FlowKind.Peer, 3)),
        ];
        Assert.Equal(string.Join('\n', flows.OrderBy(f => f.Table).Select(f => f.ToString())), Documented("host-services"));
    }

    [Fact]
    public void The_document_shows_exactly_the_flows_for_node_ports_and_host_ports()
    {
        var (network, peer, cookie) = (PipelineExample.Network, PipelineExample.Peer, new Cookie(ServicesFeature.FlowKind, 5));
        var web = new ServiceFrontend(5, "shop", "web", "", PortRange.Tcp, 80, [ServiceAddress.Parse("10.96.0.5")], 30080, [ServiceEndpoint.Parse("10.244.2.5:8080")]);
        IEnumerable<Flow> flows =
        [
            NodePortFlows.ForAddress(network, network.LocalVteps[0], null, [], cookie), NodePortFlows.ForAddress(network, peer.Vteps[0], peer, [], cookie),
            NodePortFlows.ForNodePort(web, cookie),
            .. NodePortFlows.ForHostPorts([new(new HostPort(8125, 125, "udp", null), web.Endpoints[0].Address)], peer, cookie),
            .. NodePortFlows.ForLocalPolicy(web, _ => peer, cookie), .. NodePortFlows.For(network, 5).Where(IsIpv4),
        ];
        Assert.Equal(string.Join('\n', flows.OrderBy(f => f.Table).Select(f => f.ToString())), Documented("node-ports"));
    }

    [Fact]
    public void The_document_shows_exactly_the_flows_for_relays()
    {
        var flows = RelayFlows.ForPeer(PipelineExample.Network, PipelineExample.Peer).Concat(RelayFlows.For(PipelineExample.Network, 5)).Where(IsIpv4);
        Assert.Equal(string.Join('\n', flows.OrderBy(f => f.Table).Select(f => f.ToString())), Documented("relays"));
    }

    [Fact]
    public void The_document_shows_exactly_the_flows_that_only_the_userspace_datapath_has()
    {
        Assert.Equal(
            string.Join('\n', Flows(PipelineExample.Network with { IsUserspace = true }).Except(Flows(PipelineExample.Network))), Documented("userspace"));

        static IEnumerable<string> Flows(NetworkParameters network) => ServiceFlows.For(network, 5).Concat(NodePortFlows.For(network, 5))
            .Concat(ServiceFlows.ForPod(network, PipelineExample.Pod)).Where(IsIpv4).OrderBy(f => f.Table).Select(f => f.ToString());
    }

    private static string Documented(string block) => string.Join('\n', File.ReadLines(Path.Combine(AppContext.BaseDirectory, "docs", "ovs-pipeline.md"))
        .SkipWhile(l => l != "```" + block).Skip(1).TakeWhile(l => l != "```").Where(l => !l.StartsWith('#')));

    private static bool IsIpv4(Flow flow) => flow.Match.Find(OxmField.EthType)?.Value != 0x86dd;
}
