using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Ui.Traffic;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Ui.Tests.Traffic;

[Trait("Feature", "flow-records")]
public sealed class TrafficGraphTests
{
    [Fact]
    public void Two_workloads_have_one_edge_for_all_replicas_ports_Services_and_verdicts()
    {
        var served = Direct with { Service = Service };
        TrafficFlow[] flows = [Direct with { Port = 9187 }, served, served with { Source = Pod("web-2", "10.244.1.6", A) }, served with { Ingress = Denial }];

        var edge = EdgeOf([.. flows.Select(flow => Record(flow, 2))]);

        Assert.Equal(("shop/web", "shop/db", "⊘ denied"), (edge.From.Name, edge.To.Name, edge.Label));
        Assert.Equal($"shop/web → shop/db: tcp/80, tcp/9187\nconnections: 8, 2 denied\ndata: 7.8 KiB\n⊘ denied: {Denial.Reason}", edge.Details);
        Assert.All(flows, flow => Assert.True(edge.Filter.Matches(flow)));
    }

    [Fact]
    public void A_Service_without_endpoints_has_a_box_only_if_its_workload_is_unknown()
    {
        var noEndpoint = At(60, new TrafficFlow(Web, External("10.96.0.9"), PortRange.Tcp, Service.Port) { Service = Service }, TrafficOutcome.Refused);

        var (alone, known) = (EdgeOf(noEndpoint), EdgeOf(At(0, Direct with { Service = Service }), noEndpoint));

        Assert.Equal((TrafficVertex.Service, "shop/db", EdgeHealth.Failing), (alone.To.Kind, alone.To.Name, alone.Health));
        Assert.Equal(("workload", "shop/db", EdgeHealth.Failing), (known.To.Kind, known.To.Name, known.Health));
        Assert.True(known.Filter.Matches(noEndpoint));
        Assert.Equal("shop", Assert.Single(TrafficGraph.Of([noEndpoint], true).Edges).To.Name);
    }

    [Fact]
    public void The_health_is_that_of_the_latest_attempts_on_the_worst_port()
    {
        var (refused, denied) = (At(0, Direct, TrafficOutcome.Refused), At(0, Direct with { Ingress = Denial }));
        var audited = At(0, Direct with { Ingress = Denial with { Verdict = TrafficVerdict.Audit } });
        var otherPort = Direct with { Port = 9187 };

        Assert.Equal((EdgeHealth.Healthy, ""), (EdgeOf(At(0, Direct)).Health, EdgeOf(At(0, Direct)).Label));
        Assert.Equal(EdgeHealth.Failing, EdgeOf(At(-60, Direct), refused).Health);
        Assert.Equal(EdgeHealth.Failing, EdgeOf(refused, At(5, Direct)).Health);
        Assert.Equal(EdgeHealth.FailedEarlier, EdgeOf(refused, At(60, Direct)).Health);
        Assert.Equal(EdgeHealth.FailedEarlier, EdgeOf(denied, At(60, Direct)).Health);
        Assert.Equal(EdgeHealth.Denied, EdgeOf(denied, At(60, otherPort)).Health);
        Assert.Equal(EdgeHealth.FailedEarlier, EdgeOf(denied, At(1200, otherPort)).Health);
        Assert.Equal(EdgeHealth.Audit, EdgeOf(audited).Health);
        Assert.Equal(EdgeHealth.Healthy, EdgeOf(audited, At(60, Direct)).Health);
    }

    [Fact]
    public void Another_workloads_success_does_not_hide_a_failure_between_namespaces()
    {
        var graph = TrafficGraph.Of([At(0, Direct with { Ingress = Denial }), At(60, Direct with { Source = Pod("backup-1", "10.244.1.6", A) })], true);

        Assert.Equal(EdgeHealth.Denied, Assert.Single(graph.Edges).Health);
    }

    [Fact]
    public void Too_many_workloads_are_drawn_as_namespaces()
    {
        var graph = TrafficGraph.Of([.. Enumerable.Range(1, 100).Select(n => Record(Direct with { Source = Pod($"app{n}-1", $"10.244.1.{n}", A, "apps") }))],
            null);
        Assert.Equal(("apps", "shop", 100), graph.Edges.Select(e => (e.From.Name, e.To.Name, e.Counts.Connections)).Single());
    }

    [Fact]
    public void The_busiest_domain_names_have_one_box_each_for_all_their_addresses()
    {
        var records = Enumerable.Range(1, 20).SelectMany(name => Enumerable.Range(1, 2).Select(address => Record(
            Direct with { Target = External($"198.18.{name}.{address}") with { Domain = $"n{name}.test" } }, name)));

        var named = TrafficGraph.Of([.. records], false).Edges.Where(edge => edge.Filter.Domain is not null).ToArray();

        Assert.Equal(Enumerable.Range(9, 12).Select(name => ($"n{name}.test", 2L * name)),
            named.Select(edge => (edge.To.Name, edge.Counts.Connections)).OrderBy(edge => edge.Connections));
        Assert.All(named, edge => Assert.Equal(2, records.Count(record => edge.Filter.Matches(record.Flow))));
    }

    private static TrafficEdge EdgeOf(params TrafficRecord[] records) => Assert.Single(TrafficGraph.Of([.. records], false).Edges);

    private static TrafficRecord At(int seconds, TrafficFlow flow, TrafficOutcome outcome = TrafficOutcome.Established) =>
        new MadeUpTraffic(A, Noon).Record(flow, 1, Noon.AddSeconds(seconds), outcome);
}
