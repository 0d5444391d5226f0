using System.Drawing;
using System.Globalization;

namespace Fabric.Ui.Traffic;

/// <summary>A cubic Bézier curve, as one part of a line.</summary>
public readonly record struct Curve(Point Start, Point StartControl, Point EndControl, Point End)
{
    /// <summary>A curve that begins and ends horizontally.</summary>
    public static Curve Between(Point start, Point end)
    {
        var middle = (start.X + end.X) / 2;
        return new Curve(start, start with { X = middle }, end with { X = middle }, end);
    }

    /// <summary>The SVG path of consecutive curves.</summary>
    public static string PathOf(IReadOnlyList<Curve> curves) =>
        $"M{Text(curves[0].Start)}{string.Concat(curves.Select(curve => $"C{Text(curve.StartControl)} {Text(curve.EndControl)} {Text(curve.End)}"))}";

    /// <summary>Points between the two ends, about <paramref name="spacing"/> apart.</summary>
    public IEnumerable<Point> Sample(int spacing)
    {
        var length = Distance(Start, StartControl) + Distance(StartControl, EndControl) + Distance(EndControl, End);
        // An even number of steps includes the middle.
        var steps = 2 * Math.Max(2, length / spacing / 2);
        for (var step = 1; step < steps; step++)
        {
            var t = (double)step / steps;
            yield return new Point(
                Interpolate(t, Start.X, StartControl.X, EndControl.X, End.X), Interpolate(t, Start.Y, StartControl.Y, EndControl.Y, End.Y));
        }
    }

    private static int Distance(Point a, Point b) => Math.Abs(a.X - b.X) + Math.Abs(a.Y - b.Y);

    private static int Interpolate(double t, int a, int b, int c, int d) =>
        (int)Math.Round((1 - t) * (1 - t) * ((1 - t) * a + 3 * t * b) + t * t * (3 * (1 - t) * c + t * d));

    private static string Text(Point point) => string.Create(CultureInfo.InvariantCulture, $"{point.X} {point.Y}");
}
