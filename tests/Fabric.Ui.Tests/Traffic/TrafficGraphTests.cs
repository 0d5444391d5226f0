using Fabric.FlowRecords;
using Fabric.Policy;
using Fabric.Ui.Traffic;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Ui.Tests.Traffic;

public sealed class TrafficGraphTests
{
    [Fact]
    public void Replicas_are_one_workload_and_a_Service_stands_between_its_clients_and_endpoints()
    {
        var served = Direct with { Service = Service };
        var graph = TrafficGraph.Of([Record(served, 2), Record(served with { Source = Pod("web-2", "10.244.1.6", A) }, 3), Record(served with { Ingress = Denial })], false);
        Assert.Equal(["Denied workload workload 1", "Allowed Service workload 5", "Allowed workload Service 5"],
            graph.Edges.Select(e => $"{e.Verdict} {e.From.Kind} {e.To.Kind} {e.Counts.Connections}"));
        Assert.All(graph.Edges, edge => Assert.True(edge.Filter.Matches(edge.Verdict == TrafficVerdict.Denied ? served with { Ingress = Denial } : served)));
    }

    [Fact]
    public void Too_many_workloads_are_drawn_as_namespaces()
    {
        var graph = TrafficGraph.Of([.. Enumerable.Range(1, 100).Select(n => Record(Direct with { Source = Pod($"app{n}-1", $"10.244.1.{n}", A, "apps") }))],
            null);
        Assert.Equal(("apps", "shop", 100), graph.Edges.Select(e => (e.From.Name, e.To.Name, e.Counts.Connections)).Single());
    }

    [Fact]
    public void No_boxes_overlap_whatever_the_cycles()
    {
        var random = new Random(40);
        for (var round = 0; round < 100; round++)
        {
            var graph = TrafficGraph.Of(
                [.. Enumerable.Range(0, random.Next(1, 30)).Select(_ => Record(Direct with { Source = Any(), Target = Any() }))], false);
            var layout = new TrafficLayout(graph);
            Assert.Equal(graph.Edges.Length, layout.Lines.Length);
            Assert.All(layout.Boxes, box => Assert.Single(layout.Boxes,
                other => Math.Abs(other.X - box.X) < TrafficLayout.BoxWidth && Math.Abs(other.Y - box.Y) < TrafficLayout.BoxHeight));
            Assert.All(layout.Boxes, box =>
                Assert.True(box.Y >= 0 && box.Y + TrafficLayout.BoxHeight <= layout.Height && box.X + TrafficLayout.BoxWidth <= layout.Width));
        }

        TrafficEnd Any() => Pod($"app{random.Next(10)}-1", "10.244.1.5", A);
    }
}
