using System.Collections.Immutable;
using System.Drawing;

namespace Fabric.Ui.Traffic;

/// <summary>Places a traffic graph in a picture of fixed width, which grows only downwards. No line crosses a box, and labels cover only lines.</summary>
/// <remarks>
/// An edge passes other columns in lanes between their boxes. Edges of the same server and health share these lanes, so that a server that all
/// workloads use, such as DNS, takes one lane. An edge within a column is an arc on its right, and a box's edge to itself is a loop above it.
/// </remarks>
public sealed class TrafficLayout
{
    public const int Width = 890;

    private const int BoxHeight = 36, BoxRow = BoxHeight + 10, LaneRow = 9, LabeledLaneRow = LabelPlacer.Height + 4, LoopHeight = 28;
    private const int Margin = 8, MaxGap = 220, MaxRowPadding = 36, MaxArcWidth = 60, MaxPinSpacing = 10, Sweeps = 7;

    /// <summary>Rows move apart until the picture is this high, which leaves it on a laptop's first screen.</summary>
    private const int ComfortableHeight = 340;

    private readonly List<Slot>[] _columns;
    private readonly Dictionary<TrafficVertex, Slot> _boxes = [];
    private readonly Dictionary<(int Column, TrafficVertex Server, EdgeHealth Health), Slot> _lanes = [];
    private readonly int _boxWidth, _gap, _left;

    public TrafficLayout(TrafficGraph graph)
    {
        // The graph's order changes with the traffic. The names' order keeps the boxes in place while a live map refreshes.
        var edges = graph.Edges.OrderBy(e => e.From.Name, StringComparer.Ordinal).ThenBy(e => e.To.Name, StringComparer.Ordinal).ToArray();
        _columns = [.. TrafficColumns.Of(edges).Select((vertices, column) => vertices.ConvertAll(vertex => _boxes[vertex] = new Slot(column, BoxRow)))];
        var routes = edges.Where(edge => edge.From != edge.To).Select(RouteOf).ToArray();
        var loops = edges.Where(edge => edge.From == edge.To).ToArray();
        foreach (var loop in loops)
            _boxes[loop.From].Headroom = LoopHeight;

        var lastColumn = _columns.Length - 1;
        var isFull = _columns.Length == TrafficColumns.MaxColumns;
        var arcSpace = !routes.Any(route => route.IsArc && route.Slots[0].Column == lastColumn) ? 0 : isFull ? 22 : 76;
        _boxWidth = isFull ? 120 : 144;
        var spaceForGaps = Width - 2 * Margin - arcSpace - _columns.Length * _boxWidth;
        _gap = Math.Min(MaxGap, spaceForGaps / Math.Max(1, lastColumn));
        _left = Margin + (spaceForGaps - lastColumn * _gap) / 2;
        Height = 2 * Margin + _columns.Max(column =>
            Math.Max(HeightOf(column), Math.Min(ComfortableHeight, HeightOf(column) + column.Count * MaxRowPadding)));
        ReduceCrossings(routes);

        Boxes = [.. _boxes.Select(box => new Box(box.Key, new Rectangle(LeftOf(box.Value), box.Value.Y - BoxHeight / 2, _boxWidth, BoxHeight)))];
        var pins = PlacePins(routes);
        var curves = routes.ToDictionary(route => route.Edge, route => CurvesOf(route, pins));
        foreach (var loop in loops)
            curves[loop] = [LoopAbove(_boxes[loop.From])];
        var labels = new LabelPlacer(new Size(Width, Height), Boxes.Select(box => box.Area), curves.Values)
            .Place([.. graph.Edges.Select(edge => (edge.Label, curves[edge]))]);
        Lines = [.. graph.Edges.Zip(labels, (edge, label) => new Line(edge, curves[edge], label))];
    }

    public sealed record Box(TrafficVertex Vertex, Rectangle Area);

    public sealed record Label(string Text, Rectangle Area);

    /// <param name="Label">Null if the edge has none, or if the labels of more important lines leave no space.</param>
    public sealed record Line(TrafficEdge Edge, ImmutableArray<Curve> Curves, Label? Label)
    {
        public string Path { get; } = Curve.PathOf(Curves);
    }

    public int Height { get; }

    public ImmutableArray<Box> Boxes { get; }

    public ImmutableArray<Line> Lines { get; }

    private static int HeightOf(List<Slot> column) => column.Sum(slot => slot.Height);

    /// <summary>Spreads the pins on each side of a box, in the order in which their lines leave it.</summary>
    /// <returns>Each pin's y coordinate.</returns>
    private static Dictionary<Pin, int> PlacePins(Route[] routes)
    {
        var neighbors = routes.SelectMany(route => new[] { (Pin: route.Start, route.Slots[1].Y), (Pin: route.End, route.Slots[^2].Y) })
            .ToLookup(end => end.Pin, end => end.Y);
        var heights = new Dictionary<Pin, int>();
        foreach (var side in neighbors.OrderBy(pin => pin.Average()).Select(pin => pin.Key).GroupBy(pin => (pin.Box, pin.IsRight)))
        {
            var count = side.Count();
            var spacing = Math.Min(MaxPinSpacing, (BoxHeight - 4) / count);
            foreach (var (index, pin) in side.Index())
                heights[pin] = pin.Box.Y + (2 * index - count + 1) * spacing / 2;
        }
        return heights;
    }

    private int LeftOf(Slot slot) => _left + slot.Column * (_boxWidth + _gap);

    private Route RouteOf(TrafficEdge edge)
    {
        var (from, to) = (_boxes[edge.From], _boxes[edge.To]);
        var step = Math.Sign(to.Column - from.Column);
        var slots = new List<Slot> { from };
        for (var column = from.Column + step; column != to.Column; column += step)
        {
            if (!_lanes.TryGetValue((column, edge.To, edge.Health), out var lane))
                _columns[column].Add(_lanes[(column, edge.To, edge.Health)] = lane = new Slot(column, edge.Label.Length > 0 ? LabeledLaneRow : LaneRow));
            slots.Add(lane);
        }
        return new Route(edge, [.. slots, to], new Pin(from, IsRight: step >= 0, IsEnd: false, edge.Health), new Pin(to, step <= 0, IsEnd: true, edge.Health));
    }

    /// <summary>Sorts each column by the mean height of its neighbors, a few times in each direction. That removes most crossings.</summary>
    private void ReduceCrossings(Route[] routes)
    {
        var hops = routes.SelectMany(route => route.Slots.Zip(route.Slots.Skip(1))).SelectMany(hop => new[] { hop, (First: hop.Second, Second: hop.First) })
            .Distinct().ToArray();
        var onLeft = hops.Where(hop => hop.Second.Column <= hop.First.Column).ToLookup(hop => hop.First, hop => hop.Second);
        var onRight = hops.Where(hop => hop.Second.Column >= hop.First.Column).ToLookup(hop => hop.First, hop => hop.Second);
        foreach (var column in _columns)
            Stack(column);
        for (var sweep = 0; sweep < Sweeps; sweep++)
        {
            var neighbors = sweep % 2 == 0 ? onLeft : onRight;
            foreach (var column in sweep % 2 == 0 ? _columns : Enumerable.Reverse(_columns))
                Stack([.. column.OrderBy(slot => neighbors[slot].Select(n => n.Y).DefaultIfEmpty(slot.Y).Average())]);
        }
    }

    private void Stack(List<Slot> column)
    {
        var padding = Math.Min(MaxRowPadding, (Height - 2 * Margin - HeightOf(column)) / column.Count);
        var top = (Height - HeightOf(column) - column.Count * padding) / 2;
        foreach (var slot in column)
        {
            slot.Y = top + (slot.Height + slot.Headroom + padding) / 2;
            top += slot.Height + padding;
        }
    }

    private Curve LoopAbove(Slot box)
    {
        var (left, right, top) = (LeftOf(box) + _boxWidth / 6, LeftOf(box) + 5 * _boxWidth / 6, box.Y - BoxHeight / 2);
        return new Curve(new Point(left, top), new Point(left, top - LoopHeight), new Point(right, top - LoopHeight), new Point(right, top));
    }

    private ImmutableArray<Curve> CurvesOf(Route route, Dictionary<Pin, int> pins)
    {
        var (start, end) = (PointOf(route.Start), PointOf(route.End));
        if (route.IsArc)
        {
            var space = route.Slots[0].Column == _columns.Length - 1 ? Width - start.X : _gap;
            var x = start.X + Math.Min(Math.Min(space, MaxArcWidth), 34 + Math.Abs(end.Y - start.Y) / 8);
            return [new Curve(start, start with { X = x }, end with { X = x }, end)];
        }
        var (entry, exit) = route.Start.IsRight ? (0, _boxWidth) : (_boxWidth, 0);
        var throughLanes = route.Slots[1..^1].SelectMany(lane => new[] { new Point(LeftOf(lane) + entry, lane.Y), new Point(LeftOf(lane) + exit, lane.Y) });
        Point[] points = [start, .. throughLanes, end];
        return [.. points.Zip(points.Skip(1), Curve.Between)];

        Point PointOf(Pin pin) => new(LeftOf(pin.Box) + (pin.IsRight ? _boxWidth : 0), pins[pin]);
    }

    /// <param name="Slots">The client's box, the lanes, and the server's box.</param>
    private sealed record Route(TrafficEdge Edge, Slot[] Slots, Pin Start, Pin End)
    {
        public bool IsArc => Slots[0].Column == Slots[^1].Column;
    }

    /// <summary>Where lines touch a box. Only lines of the same direction and health share a pin, so that none hides a different one.</summary>
    private sealed record Pin(Slot Box, bool IsRight, bool IsEnd, EdgeHealth Health);

    /// <summary>A box or a lane. <see cref="Y"/> is its middle.</summary>
    private sealed class Slot(int column, int height)
    {
        public int Column => column;

        public int Height => height + Headroom;

        /// <summary>The space above a box for its loop.</summary>
        public int Headroom { get; set; }

        public int Y { get; set; }
    }
}
