using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.History.Tests.Traffic;

[Trait("Feature", "flow-records")]
public sealed class TrafficMergeTests
{
    [Fact]
    public void Two_views_become_one_record_with_what_each_node_knows()
    {
        var accepted = new TrafficDecision(TrafficVerdict.Allowed, "allowed", "NetworkPolicy shop/db", "ingress[0]");
        var merged = Assert.Single(TrafficMerge.Merge(
        [
            Record(Direct with { Target = Unnamed(Db), Service = Service }, 5), Record(Direct with { Source = Unnamed(Web), Ingress = accepted }, 5, B),
        ]));
        Assert.Equal((Direct with { Service = Service, Ingress = accepted }, 5, B), (merged.Flow, merged.Counts.Connections, merged.Node));
    }

    [Fact]
    public void The_targets_node_says_how_many_were_denied_after_a_change()
    {
        var merged = TrafficMerge.Merge([Record(Direct with { Service = Service }, 10), Record(Direct, 6, B), Record(Direct with { Ingress = Denial }, 4, B)]);
        Assert.Equal([(TrafficVerdict.Allowed, 6, Service), (TrafficVerdict.Denied, 4, Service)],
            merged.Select(r => (r.Flow.Verdict, r.Counts.Connections, r.Flow.Service)));
    }

    [Fact]
    public void The_sources_node_says_how_many_used_the_Service()
    {
        var merged = TrafficMerge.Merge([Record(Direct with { Service = Service }, 3), Record(Direct, 2), Record(Direct, 5, B)]);
        Assert.Equal([(Service, 3), (null, 2)], merged.Select(r => (r.Flow.Service, r.Counts.Connections)));
    }

    [Fact]
    public void What_the_source_denied_is_not_part_of_the_targets_count() => Assert.Equal([2, 5],
        TrafficMerge.Merge([Record(Direct with { Egress = Denial }, 2), Record(Direct, 5), Record(Direct, 5, B)]).Select(r => r.Counts.Connections));

    [Fact]
    public void A_later_pod_with_the_same_address_has_its_own_record()
    {
        var (later, next) = (Noon.AddHours(1), Direct with { Source = Web with { Pod = "web-2" } });
        var merged = TrafficMerge.Merge(
            [Record(Direct, 1), Record(Direct, 1, B), Record(next, 2, A, later), Record(next with { Source = Unnamed(Web) }, 2, B, later)]);
        Assert.Equal([("web-1", 1), ("web-2", 2)], merged.Select(r => (r.Flow.Source.Pod, r.Counts.Connections)));
    }

    [Fact]
    public void Masqueraded_clients_keep_their_addresses_and_count_once()
    {
        var gateway = new TrafficEnd(IpAddress.Parse("10.244.1.1"), TrafficEndKind.Node, A);
        var merged = TrafficMerge.Merge(
        [
            .. new[] { "192.0.2.1", "192.0.2.2" }.Select(client => Record(Direct with { Source = External(client), TranslatedSource = gateway.Address }, 2)),
            Record(Direct with { Source = gateway }, 4, B),
        ]);
        Assert.Equal([("192.0.2.1", 2), ("192.0.2.2", 2)], merged.Select(r => ($"{r.Flow.Source}", r.Counts.Connections)));
    }

    [Theory]
    [InlineData("service", "db", 1)]
    [InlineData("service", "shop/other", 0)]
    [InlineData("port", "80", 1)]
    [InlineData("port", "81", 0)]
    [InlineData("address", "10.96.0.0/16", 1)]
    [InlineData("pod", "shop/web", 1)]
    [InlineData("pod", "db-0", 1)]
    [InlineData("namespace", "other", 0)]
    [InlineData("verdict", "DROPPED", 1)]
    [InlineData("verdict", "allowed", 0)]
    public void A_filter_on_the_nodes_does_not_change_the_merged_result(string name, string value, int expected)
    {
        var filter = TrafficFilter.Parse(asked => asked == name ? value : null);
        TrafficRecord[] views =
            [Record(Direct with { Target = Unnamed(Db), Service = Service }), Record(Direct with { Source = Unnamed(Web), Ingress = Denial }, 1, B)];
        var found = TrafficMerge.Merge(views.Where(r => filter.MayMatch(r.Flow))).Where(r => filter.Matches(r.Flow));
        Assert.Equal(Enumerable.Repeat(Direct with { Service = Service, Ingress = Denial }, expected), found.Select(r => r.Flow));
    }

    [Fact]
    public void Each_connection_keeps_the_verdicts_of_its_own_time_whenever_each_node_changes()
    {
        var (audit, random) = (Denial with { Verdict = TrafficVerdict.Audit }, new Random(8));
        for (var round = 0; round < 200; round++)
        {
            var (egressFrom, ingressFrom, ingress) = (random.Next(1, 30), random.Next(1, 30), random.Next(2) == 0 ? audit : Denial);
            var flows = Enumerable.Range(0, 30)
                .Select(n => Direct with { Egress = n >= egressFrom ? audit : null, Ingress = n >= ingressFrom ? ingress : null })
                .ToArray();

            var merged = TrafficMerge.Merge([.. SeenBy(A, flow => flow with { Ingress = null }), .. SeenBy(B, flow => flow with { Egress = null })]);

            Assert.Equal(flows.CountBy(flow => flow).ToDictionary(), merged.ToDictionary(r => r.Flow, r => (int)r.Counts.Connections));

            IEnumerable<TrafficRecord> SeenBy(NodeName node, Func<TrafficFlow, TrafficFlow> part) =>
                flows.Select((flow, n) => Record(part(flow), 1, node, Noon.AddSeconds(n))).GroupBy(r => r.Flow)
                    .Select(same => same.Aggregate((a, b) => a.Plus(b)));
        }
    }
}
