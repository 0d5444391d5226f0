using System.Text;
using Fabric.Messages;

namespace Fabric.CommandLine.Output;

/// <summary>Plain aligned columns, separated by two spaces.</summary>
public sealed class Table(params string[] headers)
{
    private readonly List<string[]> _rows = [];

    /// <summary>An empty or missing cell is shown as "-", so that columns can be counted.</summary>
    public void Add(params string?[] cells) =>
        _rows.Add([.. headers.Select((_, i) => string.IsNullOrEmpty(cells.ElementAtOrDefault(i)) ? "-" : Printable.Escape(cells[i]!))]);

    /// <param name="columns">The width at which lines are truncated. By default, the output is the same on a terminal and in a pipe.</param>
    public void Write(TextOutput output, int columns = int.MaxValue)
    {
        var widths = headers.Select((h, i) => _rows.Select(r => r[i].Length).Append(h.Length).Max()).ToArray();
        WriteRow(output, headers, widths, columns);
        foreach (var row in _rows)
            WriteRow(output, row, widths, columns);
    }

    private static void WriteRow(TextOutput output, string[] cells, int[] widths, int columns)
    {
        var line = new StringBuilder();
        for (var i = 0; i < cells.Length; i++)
        {
            line.Append(cells[i]);
            if (i < cells.Length - 1)
                line.Append(' ', widths[i] - cells[i].Length + 2);
        }
        output.WriteLine(Terminal.Truncate(line.ToString(), columns));
    }
}
