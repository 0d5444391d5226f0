using System.Drawing;
using Fabric.Policy;
using Fabric.Ui.Traffic;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Ui.Tests.Traffic;

[Trait("Feature", "flow-records")]
public sealed class TrafficLayoutTests
{
    private readonly MadeUpTraffic _traffic = new(A, Noon);

    [Fact]
    public void A_shop_reads_from_left_to_right_with_its_failures_in_words()
    {
        var layout = LayOut(TrafficGraph.Of(_traffic.Shop(), null));

        Assert.All(layout.Lines, line => Assert.True(line.Curves[0].Start.X < line.Curves[^1].End.X));
        Assert.Equal(["⊘ denied", "✗ failing"], layout.Lines.Select(line => line.Label?.Text).OfType<string>());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Fifty_workloads_fit_the_picture_with_a_label_for_each_failure(bool isCollapsed)
    {
        for (var seed = 0; seed < 30; seed++)
        {
            var layout = LayOut(TrafficGraph.Of(_traffic.Cluster(50, seed), isCollapsed));

            Assert.Equal(isCollapsed ? 6 : 50, layout.Boxes.Length);
            Assert.All(layout.Lines, line => Assert.Equal(line.Edge.Health != EdgeHealth.Healthy, line.Label is not null));
        }
    }

    [Fact]
    public void Of_five_hundred_workloads_all_failures_are_drawn_and_a_bounded_number_of_other_lines()
    {
        var records = _traffic.Cluster(500, seed: 1);

        var layout = LayOut(TrafficGraph.Of(records, false));

        Assert.Equal(250, layout.Lines.Length);
        Assert.Equal(records.Where(r => r.HasFailed).DistinctBy(r => (r.Flow.Source, r.Flow.Target)).Count(),
            layout.Lines.Count(line => line.Edge.Health >= EdgeHealth.Failing));
    }

    [Fact]
    public void Nothing_overlaps_whatever_the_cycles_and_however_many_lines_fail()
    {
        var random = new Random(40);
        for (var round = 0; round < 100; round++)
        {
            var flows = Enumerable.Range(0, random.Next(1, 30))
                .Select(_ => Direct with { Source = Any(), Target = Any(), Ingress = random.Next(2) == 0 ? Denial : null });
            LayOut(TrafficGraph.Of([.. flows.Select(flow => Record(flow))], false));
        }

        TrafficEnd Any() => Pod($"app{random.Next(10)}-1", "10.244.1.5", A);
    }

    [Fact]
    public void Boxes_stay_in_place_when_only_the_amount_of_traffic_changes()
    {
        var records = _traffic.Cluster(50, seed: 1);
        var random = new Random(2);
        var later = records.Select(record => record with { Counts = record.Counts with { Bytes = random.Next() } });

        Assert.Equal<TrafficLayout.Box>(LayOut(TrafficGraph.Of(records, false)).Boxes, LayOut(TrafficGraph.Of([.. later], false)).Boxes);
    }

    /// <summary>Also asserts what holds for every layout.</summary>
    private static TrafficLayout LayOut(TrafficGraph graph)
    {
        var layout = new TrafficLayout(graph);
        var picture = new Rectangle(0, 0, TrafficLayout.Width, layout.Height);
        Rectangle[] areas = [.. layout.Boxes.Select(box => box.Area), .. layout.Lines.Select(line => line.Label?.Area).OfType<Rectangle>()];
        var insides = layout.Boxes.Select(box => Rectangle.Inflate(box.Area, -1, -1)).ToList();

        Assert.Equal(graph.Edges.Length, layout.Lines.DistinctBy(line => (line.Edge.From, line.Edge.To)).Count());
        Assert.All(areas, area => Assert.True(picture.Contains(area), $"{area} is outside {picture}"));
        Assert.All(areas, area => Assert.Single(areas, area.IntersectsWith));
        foreach (var line in layout.Lines)
        {
            var points = line.Curves.SelectMany(curve => curve.Sample(4)).ToList();
            Assert.DoesNotContain(points, point => !picture.Contains(point) || insides.Exists(box => box.Contains(point)));
            Assert.True(line.Label is null || points.Exists(line.Label.Area.Contains), $"{line.Label} is not on its line");
        }
        return layout;
    }
}
