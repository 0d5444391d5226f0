using System.Globalization;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Output;

/// <summary>Prints causal chains: the newest event first, each cause indented below its effect.</summary>
public static class CauseLines
{
    public static void Write(CauseChain chain, DateTimeOffset now, TextOutput output, string indent = "  ")
    {
        foreach (var line in Of(chain, now))
            output.Write($"{indent}{line}\n");
    }

    public static IEnumerable<string> Of(CauseChain chain, DateTimeOffset now) =>
        chain.Links.Select(link => Format(link, now)).Concat(chain.Missing is { } missing ? [Humanize.ShortIds(missing)] : [])
            .Select((line, depth) => $"{new string(' ', 2 * depth)}{line}");

    public static string Format(CauseLink link, DateTimeOffset now)
    {
        // Unlike the journal's #, this number identifies the event on every node.
        var cluster = link.IsClusterEvent ? string.Create(CultureInfo.InvariantCulture, $" event {link.SequenceNr}") : "";
        return $"{Humanize.Time(link.Time, now)}  {Humanize.ShortIds(link.Text)}  ({Humanize.ShortIds(link.Entity.Value)}{cluster}, #{link.Ordering}"
            + $"{(link.Object is { } o ? $", {FormatObject(o)}" : "")}{(link.Correlation == CorrelationId.None ? "" : $", request {link.Correlation}")})";
    }

    private static string FormatObject(ObjectRef o) =>
        $"{o}{(o.Uid.Length > 0 ? $" uid {o.Uid}" : "")}{(o.ResourceVersion.Length > 0 ? $" version {o.ResourceVersion}" : "")}";
}
