namespace Fabric.CommandLine.Output;

/// <summary>Fits lines to the terminal's width.</summary>
public static class Terminal
{
    private const int MinColumns = 60;

    /// <summary>The terminal's width. Lines are not truncated with <c>--verbose</c>, or for a pipe, whose reader may search them.</summary>
    public static int Columns(bool verbose) =>
        verbose || Console.IsOutputRedirected || Console.WindowWidth < MinColumns ? int.MaxValue : Console.WindowWidth;

    public static string Truncate(string line, int columns) => line.Length > columns ? $"{line.AsSpan(0, columns - 1)}…" : line;
}
