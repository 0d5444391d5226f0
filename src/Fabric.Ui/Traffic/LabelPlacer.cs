using System.Collections.Immutable;
using System.Drawing;
using Fabric.Ui.Map;

namespace Fabric.Ui.Traffic;

/// <summary>Places labels on their lines, inside the picture and clear of boxes and of each other.</summary>
internal sealed class LabelPlacer
{
    public const int Height = 16;

    private const int FontSize = 11, Padding = 8, CellSize = 8, ShiftStep = 4, ArrowheadLength = 9;

    private readonly Rectangle _picture;

    /// <summary>The boxes and the labels so far, by the rows of cells that they touch.</summary>
    private readonly List<Rectangle>[] _taken;

    /// <summary>How many lines pass through each cell of a grid.</summary>
    private readonly int[,] _lineCounts;

    public LabelPlacer(Size picture, IEnumerable<Rectangle> boxes, IEnumerable<ImmutableArray<Curve>> lines)
    {
        _picture = new Rectangle(Point.Empty, picture);
        _lineCounts = new int[picture.Width / CellSize + 1, picture.Height / CellSize + 1];
        _taken = [.. Enumerable.Range(0, _lineCounts.GetLength(1)).Select(_ => new List<Rectangle>())];
        foreach (var box in boxes)
            Take(box);
        foreach (var (x, y) in lines.SelectMany(line => PointsOf(line).Select(point => (point.X / CellSize, point.Y / CellSize)).Distinct()))
            _lineCounts[x, y]++;
    }

    /// <summary>Gives each line its symbol first, and then the words where they fit. So one line's words never displace another's symbol.</summary>
    /// <param name="lines">The most important first. A text is a symbol, a space and words, or empty.</param>
    /// <returns>Each line's label; null if its text is empty, or if not even the symbol fits.</returns>
    public TrafficLayout.Label?[] Place(IReadOnlyList<(string Text, ImmutableArray<Curve> Curves)> lines)
    {
        var labels = lines.Select(line => line.Text.Length == 0 ? null : TryPlace(line.Text.Split(' ')[0], line.Curves)).ToArray();
        foreach (var (index, line) in lines.Index())
        {
            if (labels[index] is not { } symbol)
                continue;
            Release(symbol.Area);
            labels[index] = TryPlace(line.Text, line.Curves) ?? TryPlace(symbol.Text, line.Curves);
        }
        return labels;
    }

    private static IEnumerable<Point> PointsOf(ImmutableArray<Curve> line) => line.SelectMany(curve => curve.Sample(CellSize / 2));

    private static IEnumerable<int> Cells(int from, int to) => Enumerable.Range(from / CellSize, to / CellSize - from / CellSize + 1);

    private TrafficLayout.Label? TryPlace(string text, ImmutableArray<Curve> line)
    {
        var width = Math.Max(Height, (int)MapText.Width(text, FontSize) + Padding);
        var points = PointsOf(line).ToArray();
        // Where other lines pass, a label could be taken for theirs. Among equal places, the line's middle is best.
        var candidates = points.Index().OrderBy(p => (Crowding(p.Item), Math.Abs(2 * p.Index + 1 - points.Length))).SelectMany(p => AreasAt(p.Item, width));
        foreach (var area in candidates.Where(area => IsFree(area) && !HidesArrowhead(area)))
        {
            Take(area);
            return new TrafficLayout.Label(text, area);
        }
        return null;

        bool HidesArrowhead(Rectangle area) => Rectangle.Inflate(area, ArrowheadLength, ArrowheadLength / 2).Contains(line[^1].End);
    }

    /// <summary>The areas that cover a point: first the centered one, then ever more to either side.</summary>
    private static IEnumerable<Rectangle> AreasAt(Point point, int width)
    {
        for (var shift = 0; shift <= (width - Height) / 2; shift += ShiftStep)
        {
            yield return new Rectangle(point.X - width / 2 + shift, point.Y - Height / 2, width, Height);
            yield return new Rectangle(point.X - width / 2 - shift, point.Y - Height / 2, width, Height);
        }
    }

    /// <summary>The most lines in any cell around a point.</summary>
    private int Crowding(Point point)
    {
        var around = Rectangle.Intersect(_picture, Rectangle.Inflate(new Rectangle(point, Size.Empty), 2 * CellSize, CellSize));
        return Cells(around.Left, around.Right).Max(x => Cells(around.Top, around.Bottom).Max(y => _lineCounts[x, y]));
    }

    private bool IsFree(Rectangle area) =>
        _picture.Contains(area) && !Cells(area.Top, area.Bottom).Any(row => _taken[row].Exists(Rectangle.Inflate(area, 1, 1).IntersectsWith));

    private void Take(Rectangle area)
    {
        foreach (var row in Cells(area.Top, area.Bottom))
            _taken[row].Add(area);
    }

    private void Release(Rectangle area)
    {
        foreach (var row in Cells(area.Top, area.Bottom))
            _taken[row].Remove(area);
    }
}
