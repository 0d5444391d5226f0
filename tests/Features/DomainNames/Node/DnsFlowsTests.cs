using System.Collections.Immutable;
using Fabric.Datapath.Reconcile;
using Fabric.DomainNames;
using Fabric.DomainNames.Agent;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Node.Tests.DomainNames;

[Trait("Feature", "domain-names")]
public sealed class DnsFlowsTests
{
    private static readonly WatchedPod s_pod = new(AttachmentId.Parse("web/eth0"), "shop/web", 11, 1450, [IpAddress.Parse("10.244.1.11")], HoldsAnswers: true);

    [Fact]
    public void The_document_shows_exactly_these_flows()
    {
        var documented = Documented("domains");
        var cookie = new Cookie(DomainNamesFeature.FlowKind, 3).Value;

        Flow[] flows =
            [.. DnsFlows.ForBridge(PipelineExample.Network),
                .. DnsFlows.ForPod(PipelineExample.Network, s_pod, hasMeters: true).Select(f => f with { Cookie = cookie })];

        Assert.Equal(string.Join('\n', flows.OrderBy(f => f.Table).ThenByDescending(f => f.Priority)), string.Join('\n', documented));
        Assert.All(flows, flow => Assert.Equal(flow, Flow.Parse(flow.ToString())));
    }

    [Fact]
    public void The_document_shows_the_copy_flows()
    {
        Flow[] flows = [.. LookupCopyFlows.ForBridge(PipelineExample.Network), LookupCopyFlows.ForPod(s_pod.Port, ownerId: 3)];

        Assert.Equal(string.Join('\n', flows), string.Join('\n', Documented("lookups")));
        Assert.All(flows, flow => Assert.Equal(flow, Flow.Parse(flow.ToString())));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void Answers_are_copied_only_with_the_option_and_with_meters(bool recordsFailures, bool hasMeters)
    {
        var source = new DnsFlowSource(recordsAll: false, recordsFailures);
        source.Start(NodeState.Initial, PipelineExample.Network, hasMeters);

        var plan = source.Update(ImmutableSortedDictionary<PersistenceId, ImmutableArray<PlannedFlow>>.Empty, NodeState.Initial);

        Assert.Equal(recordsFailures && hasMeters, !plan.IsEmpty);
        Assert.Same(plan, source.Update(plan, NodeState.Initial));
    }

    [Fact]
    public void Only_TCP_is_held_for_a_pod_whose_answers_are_only_recorded() => Assert.Equal(
        ["reg0=0x40000/0x40000,in_port=11", "tcp,reg0=0x40000/0x40000,reg1=0xb", "tcp6,reg0=0x40000/0x40000,reg1=0xb"],
        DnsFlows.ForPod(PipelineExample.Network, s_pod with { HoldsAnswers = false }, hasMeters: true)
            .Where(flow => flow.Actions is [ControllerAction]).Select(flow => $"{flow.Match}"));

    [Fact]
    public void Without_meters_no_flow_names_one_and_no_denied_packet_is_copied() => Assert.Equal(
        [new ControllerAction(56), new ControllerAction(56), new ControllerAction(56)],
        DnsFlows.ForPod(PipelineExample.Network, s_pod, hasMeters: false).SelectMany(flow => flow.Actions).OfType<ControllerAction>());

    private static IEnumerable<string> Documented(string block) => File.ReadLines(Path.Combine(AppContext.BaseDirectory, "docs", "ovs-pipeline.md"))
        .SkipWhile(l => l != $"```{block}").Skip(1).TakeWhile(l => l != "```").Where(l => !l.StartsWith('#'));
}
