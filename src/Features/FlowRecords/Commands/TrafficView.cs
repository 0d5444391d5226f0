using Fabric.CommandLine.Output;

namespace Fabric.FlowRecords;

/// <summary>Flow records as tables.</summary>
internal static class TrafficView
{
    public static void Write(IEnumerable<TrafficRecord> records, bool isVerbose, DateTimeOffset now, TextOutput output)
    {
        string[] extraColumns = isVerbose ? ["FIRST", "FROM", "VIA", "TO", OutboundSourceName.Column, "NETWORK", "PACKETS", "TCP", "NODE", "EVENT"] : [];
        // The reason comes last: a terminal may cut it.
        var table = new Table(["LAST", "SOURCE", "TARGET", "SERVICE", "PORT", "CONNECTIONS", "BYTES", .. extraColumns, "VERDICT", "BECAUSE"]);
        foreach (var r in records)
        {
            var f = r.Flow;
            string?[] details = !isVerbose ? [] :
            [
                Humanize.Time(r.First, now), $"{f.Source.Address}", f.Service?.Address?.ToString(), $"{f.Target.Address}", f.OutboundSource?.ToString(),
                f.Network?.Value, r.Counts.TotalPackets == 0 ? null : TrafficFormat.Number(r.Counts.TotalPackets), TrafficFormat.Tcp(r.Tcp),
                r.Node.Value, $"#{r.Event}",
            ];
            table.Add([Humanize.Time(r.Last, now), $"{f.Source}", TrafficFormat.Target(f), f.Service?.ToString(), PortOf(f),
                TrafficFormat.Connections(r.Counts), TrafficFormat.Bytes(r.Counts), .. details, TrafficFormat.Verdict(r), TrafficFormat.Reason(r)]);
        }
        table.Write(output, Terminal.Columns(isVerbose));
    }

    /// <summary>One line for a stream, in which columns can't be aligned.</summary>
    public static string FormatLine(TrafficRecord r, DateTimeOffset now) => string.Join("  ", new[]
    {
        Humanize.Time(r.Last, now), TrafficFormat.Verdict(r).PadRight(7),
        $"{r.Flow.Source} → {(r.Flow.Service is { } service ? $"Service {service} → " : "")}{TrafficFormat.Target(r.Flow)} {PortOf(r.Flow)}",
        r.Counts.Connections > 0 ? $"{r.Counts.Connections} new" : null, TrafficFormat.Bytes(r.Counts), TrafficFormat.Reason(r),
    }.OfType<string>());

    public static void WriteTop(IEnumerable<TrafficSummary> top, TextOutput output)
    {
        var table = new Table("SOURCE", "TARGET", "SERVICE", "PORTS", "CONNECTIONS", "DENIED", "PACKETS", "BYTES");
        foreach (var s in top)
        {
            table.Add(s.Source, s.Target, s.Service, s.Ports.Length > 4 ? $"{s.Ports.Length} ports" : Humanize.List(s.Ports),
                TrafficFormat.Connections(s.Counts), TrafficFormat.Number(s.Denied),
                s.Counts.TotalPackets == 0 ? null : TrafficFormat.Number(s.Counts.TotalPackets), TrafficFormat.Bytes(s.Counts));
        }
        table.Write(output);
    }

    /// <summary>The port, with a suffix for IPv6. A pod pair has one record for each IP family, and only this suffix distinguishes them.</summary>
    private static string PortOf(TrafficFlow flow) => flow.Source.Address.IsV6 ? $"{flow.PortName} (IPv6)" : flow.PortName;
}
