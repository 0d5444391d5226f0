using System.Text.RegularExpressions;
using Fabric.Lab;

namespace Fabric.Cli.Tests;

/// <summary>Reads the metrics from the agent's source. A scrape would lack those of disabled features, and the labels of metrics without a series.</summary>
internal static partial class MetricReference
{
    public static string Generate()
    {
        var source = string.Concat(((string[])["Fabric.Agent", "Fabric.Node", "Fabric.HistoryServer", "Features"])
            .SelectMany(folder => Directory.GetFiles(Path.Combine(LabCheckout.Root, "src", folder), "*.cs", SearchOption.AllDirectories))
                .Select(File.ReadAllText));
        var metrics = Declaration().Matches(source).OrderBy(metric => metric.Groups["name"].Value, StringComparer.Ordinal).ToList();
        // A metric that is declared in another way must not go unnoticed.
        Assert.Equal(Name().Matches(source).Select(name => name.Value).Order(StringComparer.Ordinal), metrics.Select(metric => metric.Groups["name"].Value));
        return Markdown.Table(["metric", "type", "labels", "description"], metrics.Select(metric => new[]
        {
            Markdown.Code(metric.Groups["name"].Value),
            metric.Groups["method"].Value switch { "Counter" => "counter", "Histogram" => "histogram", _ => "gauge" },
            string.Join(", ", metric.Groups["label"].Captures.Select(label => Markdown.Code(label.Value))),
            Markdown.Text(metric.Groups["help"].Value),
        }));
    }

    [GeneratedRegex("""(?<method>Set|Gauge|Counter|Histogram)\(\s*"(?<name>(fabric|process)_\w+)",\s*"(?<help>[^"]+)"(,\s*\[?"(?<label>\w+)")*""")]
    private static partial Regex Declaration();

    [GeneratedRegex("""(?<=")(fabric|process)_\w+(?=")""")]
    private static partial Regex Name();
}
