using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Ui.Map;
using Fabric.Ui.State;

namespace Fabric.Ui.Tests.Map;

public sealed class MapLayoutTests
{
    [Fact]
    public void All_pods_of_a_small_cluster_are_shown()
    {
        var layout = MapLayout.Of(Groups(nodes: 3, pods: 5), null);

        Assert.Equal(15, layout.Boxes.Sum(b => b.Chips.Length));
        Assert.NotNull(layout.FindAnchors("shop/pod-0-0", "shop/pod-0-1"));
    }

    [Fact]
    public void In_a_large_cluster_only_the_selected_node_is_expanded()
    {
        var groups = Groups(nodes: 200, pods: 50);

        var layout = MapLayout.Of(groups, groups[17].Id);

        Assert.Equal([groups[17]], layout.Boxes.Where(b => b.IsExpanded).Select(b => b.Group));
        Assert.Equal(200, layout.Boxes.Length);
        // Lines end at the collapsed boxes of other nodes, and never connect a box to itself.
        Assert.NotNull(layout.FindAnchors("shop/pod-17-0", "shop/pod-3-0"));
        Assert.Null(layout.FindAnchors("shop/pod-3-0", "shop/pod-3-1"));
    }

    [Fact]
    public void No_two_boxes_overlap()
    {
        var groups = Groups(nodes: 40, pods: 30);

        var boxes = MapLayout.Of(groups, new Selection(Selection.Pod, "shop/pod-4-2")).Boxes;

        foreach (var (i, one) in boxes.Index())
        {
            Assert.DoesNotContain(boxes.Skip(i + 1), other => one.X < other.X + other.Width && other.X < one.X + one.Width
                && one.Y < other.Y + other.Height && other.Y < one.Y + one.Height);
        }
    }

    private static ImmutableArray<MapGroup> Groups(int nodes, int pods) =>
    [
        .. Enumerable.Range(0, nodes).Select(n => new MapGroup(new Selection(Selection.Node, $"node-{n}"),
            [.. Enumerable.Range(0, pods).Select(p => new MapPod($"shop/pod-{n}-{p}", new NodeName($"node-{n}"), MapPod.Ready, []))], "", null)),
    ];
}
