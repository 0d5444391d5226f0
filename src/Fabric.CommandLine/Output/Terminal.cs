namespace Fabric.CommandLine.Output;

/// <summary>How wide lines may be.</summary>
public static class Terminal
{
    private const int FewestColumns = 60;

    /// <summary>The terminal's width. Lines for a pipe are not cut, because its reader may search them, and neither are those of <c>--verbose</c>.</summary>
    public static int Columns(bool verbose) =>
        verbose || Console.IsOutputRedirected || Console.WindowWidth < FewestColumns ? int.MaxValue : Console.WindowWidth;

    public static string Cut(string line, int columns) => line.Length > columns ? $"{line.AsSpan(0, columns - 1)}…" : line;
}
