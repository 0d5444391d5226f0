using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Encryption;

/// <summary>What <c>fabric encryption report</c> prints.</summary>
internal static class EncryptionView
{
    private const int MaxRows = 40;

    private const int ShortKeyLength = 8;

    public static void Write(EncryptionReport report, bool isVerbose, DateTimeOffset now, TextOutput output)
    {
        var pairs = report.Spans.GroupBy(span => (span.Node, span.Peer)).ToList();
        var source = report.Nodes is [var only] ? $"the journal of {only}" : $"the journals of {report.Nodes.Length} nodes";
        output.Write($"From {Humanize.Time(report.From, now)} to {Humanize.Time(report.To, now)}, by {source}:\n");
        output.WriteLine(pairs.Count == 0 ? "there were no tunnels between nodes, so encryption can't be verified for this period."
            : $"{pairs.Count(pair => pair.All(span => span.Protection == PairProtection.Refused))} of {pairs.Count} pairs refused plaintext all the time.");
        var limit = isVerbose ? int.MaxValue : MaxRows;
        WriteRows("Plaintext refused", ["NODE", "PEER", "FROM", "TO", "NODE'S KEY", "PEER'S KEY"], limit, output,
        [
            .. report.Spans.Where(span => span.Protection == PairProtection.Refused).Select(span => Row(span, KeysOf(span.NodeKeys), KeysOf(span.PeerKeys))),
        ]);
        WriteRows("Gaps", ["NODE", "PEER", "FROM", "TO", "LENGTH", "TRAFFIC", "REASON"], limit, output,
        [
            // The worst come first, because the list may be cut.
            .. report.Spans.Where(span => span.Protection != PairProtection.Refused).OrderBy(span => span.Protection == PairProtection.Encrypted)
                .Select(span => Row(span, Humanize.Duration(span.To - span.From), EnumNames.Of(span.Protection), span.Reason)),
        ]);
        output.Write($"\n{report.Scope}\n");

        string?[] Row(PairSpan span, params string?[] rest) =>
            [span.Node.Value, span.Peer.Value, Humanize.Time(span.From, now), Humanize.Time(span.To, now), .. rest];

        string? KeysOf(IEnumerable<PublicKey> keys) =>
            Humanize.List(keys.Select(key => isVerbose ? $"{key}" : $"{$"{key}"[..ShortKeyLength]}…")) is { Length: > 0 } text ? text : null;
    }

    private static void WriteRows(string title, string[] columns, int limit, TextOutput output, string?[][] rows)
    {
        if (rows.Length == 0)
            return;
        output.Write($"\n{title}:\n");
        var table = new Table(columns);
        foreach (var row in rows.Take(limit))
            table.Add(row);
        table.Write(output);
        if (rows.Length > limit)
            output.Write($"and {rows.Length - limit} more; --verbose shows all\n");
    }
}
