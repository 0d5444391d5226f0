using System.Collections.Immutable;
using Fabric.Ui.State;

namespace Fabric.Ui.Map;

/// <summary>One line on the map, for all connections between the same two anchors (the points where lines attach to a pod's box).</summary>
/// <param name="Path">The SVG path data.</param>
/// <param name="X">The x coordinate of the midpoint.</param>
/// <param name="Y">The y coordinate of the midpoint.</param>
public sealed record MapLine(string Path, double X, double Y, bool IsDenied, ImmutableArray<MapConnection> Connections)
{
    private const int MaxLines = 400;
    private const int ArcWidth = 46;

    /// <summary>Draws only the selection's lines, or all lines of a small cluster, because hundreds of lines would hide the map.</summary>
    public static ImmutableArray<MapLine> Of(ClusterMap map, MapLayout layout, Selection? selection)
    {
        if (map.Connections is not { } connections)
            return [];
        var selected = selection is { Kind: Selection.Pod or Selection.Node or Selection.Namespace } ? PodsOf(map, selection) : null;
        return
        [
            .. (from connection in connections
                where selected is not null ? selected.Contains(connection.Source) || selected.Contains(connection.Target) : layout.ShowsAllPods
                let ends = layout.FindAnchors(connection.Source, connection.Target)
                where ends is not null
                group connection by (ends.Value.From, ends.Value.To, connection.IsDenied) into line
                orderby line.Key.IsDenied descending, line.Count() descending
                select Draw(line.Key.From, line.Key.To, line.Key.IsDenied, [.. line])).Take(MaxLines),
        ];
    }

    /// <summary>The names of a selection's pods.</summary>
    public static HashSet<string> PodsOf(ClusterMap map, Selection selection) => selection.Kind switch
    {
        Selection.Pod => [selection.Name],
        Selection.Node => [.. map.Pods.Where(p => p.Node.Value == selection.Name).Select(p => p.Name)],
        _ => [.. map.Pods.Where(p => p.Namespace == selection.Name).Select(p => p.Name)],
    };

    private static MapLine Draw(MapLayout.Anchor from, MapLayout.Anchor to, bool isDenied, ImmutableArray<MapConnection> connections)
    {
        var (y1, y2) = (from.Y, to.Y);
        // Anchors in the same column are joined by an arc on their right.
        if (from.Right > to.Left && to.Right > from.Left)
        {
            var (x1, x2) = (from.Right, to.Right);
            var arcX = Math.Max(x1, x2) + ArcWidth;
            return new MapLine($"M{x1} {y1}C{arcX} {y1} {arcX} {y2} {x2} {y2}", (x1 + x2 + 6.0 * arcX) / 8, (y1 + y2) / 2.0, isDenied, connections);
        }
        var (begin, end) = from.Right <= to.Left ? (from.Right, to.Left) : (from.Left, to.Right);
        var middle = (begin + end) / 2;
        return new MapLine($"M{begin} {y1}C{middle} {y1} {middle} {y2} {end} {y2}", middle, (y1 + y2) / 2.0, isDenied, connections);
    }
}
