using Fabric.Node.Tests.Pipeline;
using Fabric.Ovs.OpenFlow;
using Fabric.Routing.Agent;

namespace Fabric.Node.Tests.Routing;

[Trait("Feature", "routing")]
public sealed class DirectFlowsTests
{
    [Fact]
    public void The_document_shows_exactly_these_flows()
    {
        var documented = File.ReadLines(Path.Combine(AppContext.BaseDirectory, "docs", "ovs-pipeline.md"))
            .SkipWhile(line => line != "```routing").Skip(1).TakeWhile(line => line != "```").Where(line => !line.StartsWith('#'));
        var (own, peer) = (PipelineExample.Network.Gateway!.PodCidrs[0], PipelineExample.Peer.PodCidrs[0]);
        var network = PipelineExample.Network with { Gateway = PipelineExample.Network.Gateway with { PodCidrs = [own] } };
        IEnumerable<Flow> flows =
        [
            .. DirectFlows.Shared(network, 9), DirectFlows.FromPeer(network, peer, 9),
            DirectFlows.ProbesTo(network, own, peer, 9), DirectFlows.ToPeer(network, own, peer, 9),
            .. OversizeFlows.For(network, 1450, 9),
        ];

        Assert.Equal(string.Join('\n', flows.Select(flow => flow.ToString()).Order(StringComparer.Ordinal)),
            string.Join('\n', documented.Order(StringComparer.Ordinal)));
    }
}
