using System.Collections.Immutable;
using System.Globalization;

namespace Fabric.Ui.Traffic;

/// <summary>Places a traffic graph in columns, clients on the left. An edge across columns gets a lane in each, so that it crosses no box.</summary>
public sealed class TrafficLayout
{
    public const int BoxWidth = 144, BoxHeight = 36, LabelWidth = 72, LabelHeight = 13;

    private const int MinWidth = 860, MinGap = 74, MaxGap = 220, BoxRow = BoxHeight + 16, LaneRow = 24, Margin = 22;

    private readonly Dictionary<TrafficVertex, Slot> _slots = [];
    private readonly List<(int X, int Y)> _labels = [];

    public TrafficLayout(TrafficGraph graph)
    {
        var columnOf = AssignColumns(graph.Edges);
        foreach (var (vertex, column) in columnOf.OrderBy(v => v.Key.Name, StringComparer.Ordinal))
            _slots[vertex] = new Slot(column, BoxRow);
        var routes = graph.Edges.Select(RouteOf).ToArray();
        var columns = _slots.Values.Concat(routes.SelectMany(route => route)).Distinct()
            .GroupBy(s => s.Column).OrderBy(c => c.Key).Select(c => c.ToList()).ToArray();
        var gap = Math.Clamp((MinWidth - columns.Length * BoxWidth) / Math.Max(1, columns.Length - 1), MinGap, MaxGap);
        (Width, Height) = (Math.Max(MinWidth, columns.Length * (BoxWidth + gap) - gap), columns.Max(c => c.Sum(s => s.Height)) + Margin);
        ReduceCrossings(columns, routes, gap);
        Boxes = [.. _slots.Select(s => new Box(s.Key, s.Value.X, s.Value.Y - BoxHeight / 2))];
        Lines = [.. graph.Edges.Zip(routes, (edge, route) => Draw(edge, route, graph.Edges))];
    }

    public sealed record Box(TrafficVertex Vertex, int X, int Y);

    /// <param name="X">The x coordinate of the label.</param>
    /// <param name="HasLabel">False if the labels of more important lines leave no space.</param>
    public sealed record Line(TrafficEdge Edge, string Path, int X, int Y, bool HasLabel);

    public int Width { get; }

    public int Height { get; }

    public ImmutableArray<Box> Boxes { get; }

    public ImmutableArray<Line> Lines { get; }

    /// <summary>A vertex's column is the length of the longest path from a client, ignoring edges that close a cycle.</summary>
    private static Dictionary<TrafficVertex, int> AssignColumns(ImmutableArray<TrafficEdge> edges)
    {
        var callers = edges.ToLookup(e => e.To, e => e.From);
        var (columns, visiting) = (new Dictionary<TrafficVertex, int>(), new HashSet<TrafficVertex>());
        foreach (var vertex in edges.SelectMany(e => new[] { e.To, e.From }))
            ColumnOf(vertex);
        return columns;

        int ColumnOf(TrafficVertex vertex)
        {
            if (columns.TryGetValue(vertex, out var column))
                return column;
            return visiting.Add(vertex) ? columns[vertex] = callers[vertex].Select(ColumnOf).DefaultIfEmpty(-1).Max() + 1 : -1;
        }
    }

    /// <summary>The slots that an edge passes, from left to right regardless of its direction.</summary>
    private Slot[] RouteOf(TrafficEdge edge)
    {
        var (left, right) = (_slots[edge.From], _slots[edge.To]);
        (left, right) = left.Column <= right.Column ? (left, right) : (right, left);
        return [left, .. Enumerable.Range(left.Column + 1, Math.Max(0, right.Column - left.Column - 1)).Select(column => new Slot(column, LaneRow)), right];
    }

    /// <summary>Sorts each column by the mean height of its neighbors, a few times in each direction. That removes most crossings.</summary>
    private void ReduceCrossings(List<Slot>[] columns, Slot[][] routes, int gap)
    {
        var hops = routes.SelectMany(route => route.Zip(route.Skip(1))).ToArray();
        var (before, after) = (hops.ToLookup(h => h.Second, h => h.First), hops.ToLookup(h => h.First, h => h.Second));
        foreach (var column in columns)
            PositionColumn(column);
        for (var sweep = 0; sweep < 5; sweep++)
        {
            var neighbors = sweep % 2 == 0 ? before : after;
            foreach (var column in sweep % 2 == 0 ? columns : Enumerable.Reverse(columns))
                PositionColumn([.. column.OrderBy(slot => neighbors[slot].Select(n => n.Y).DefaultIfEmpty(slot.Y).Average())]);
        }

        void PositionColumn(List<Slot> column)
        {
            var y = (Height + Margin - column.Sum(s => s.Height)) / 2 - 4;
            foreach (var slot in column)
                (slot.X, slot.Y, y) = (slot.Column * (BoxWidth + gap), y + slot.Height / 2, y + slot.Height);
        }
    }

    private Line Draw(TrafficEdge edge, Slot[] route, ImmutableArray<TrafficEdge> all)
    {
        // Edges between the same two boxes run side by side.
        var parallel = all.Where(e => (e.From, e.To) == (edge.From, edge.To) || (e.To, e.From) == (edge.From, edge.To)).ToList();
        var shift = (2 * parallel.IndexOf(edge) - parallel.Count + 1) * 14 / Math.Max(2, parallel.Count);
        if (edge.From == edge.To)
        {
            var (x, top) = (route[0].X + BoxWidth / 2 + 5 * shift, route[0].Y - BoxHeight / 2);
            return WithLabel(edge, Text($"M{x - 14} {top}c0 -16 28 -16 28 0"), [(x + 44, top - 3), (x - 44, top - 3)]);
        }
        var points = route.SelectMany(s => new[] { (X: s.X, Y: s.Y + shift), (X: s.X + BoxWidth, Y: s.Y + shift) }).Skip(1).SkipLast(1).ToArray();
        if (route[0] != _slots[edge.From])
            Array.Reverse(points);
        var curves = points.Zip(points.Skip(1), (a, b) => Text($"C{(a.X + b.X) / 2} {a.Y} {(a.X + b.X) / 2} {b.Y} {b.X} {b.Y}"));
        // Prefer lanes for the label, because no lines cross there.
        var parts = points.Zip(points.Skip(1)).Index().OrderBy(part => part.Index % 2 == 0).Select(part => part.Item);
        return WithLabel(edge, Text($"M{points[0].X} {points[0].Y}") + string.Concat(curves), parts.SelectMany(part => LabelPoints(part.First, part.Second)));
    }

    /// <summary>Points of a curve, from its middle outwards, at which a label covers no box.</summary>
    private static IEnumerable<(int X, int Y)> LabelPoints((int X, int Y) from, (int X, int Y) to)
    {
        var (middle, slack) = ((from.X + to.X) / 2, Math.Max(0, Math.Abs(to.X - from.X) - LabelWidth) / 2);
        foreach (var t in (double[])[0.5, 0.4, 0.6, 0.3, 0.7, 0.2, 0.8])
        {
            var x = (int)(middle + (to.X - from.X) / 2.0 * (Math.Pow(t, 3) - Math.Pow(1 - t, 3)));
            yield return (Math.Clamp(x, middle - slack, middle + slack), (int)(from.Y + (to.Y - from.Y) * t * t * (3 - 2 * t)) + 4);
        }
    }

    private Line WithLabel(TrafficEdge edge, string path, IEnumerable<(int X, int Y)> positions)
    {
        foreach (var (x, y) in positions.Where(p => !_labels.Exists(other => Math.Abs(other.X - p.X) < LabelWidth && Math.Abs(other.Y - p.Y) < LabelHeight)))
        {
            _labels.Add((x, y));
            return new Line(edge, path, x, y, HasLabel: true);
        }
        return new Line(edge, path, 0, 0, HasLabel: false);
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    /// <summary>A box or a lane. <see cref="Y"/> is its middle.</summary>
    private sealed class Slot(int column, int height)
    {
        public int Column => column;

        public int Height => height;

        public int X { get; set; }

        public int Y { get; set; }
    }
}
