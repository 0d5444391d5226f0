using System.Globalization;
using Fabric.CommandLine.Output;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.FlowRecords;

/// <summary>Formats flow records for the CLI and the web UI.</summary>
internal static class TrafficFormat
{
    /// <summary>The journal's default retention: the change that caused a verdict may be much older than the connection.</summary>
    private static readonly TimeSpan s_lookBack = TimeSpan.FromDays(7);

    /// <summary><c>3</c>, <c>3, 2 open</c> or <c>2 open</c>.</summary>
    public static string Connections(TrafficCounts counts) => counts switch
    {
        { Open: 0 } => Number(counts.Connections),
        { Connections: 0 } => $"{Number(counts.Open)} open",
        _ => $"{Number(counts.Connections)}, {Number(counts.Open)} open",
    };

    /// <returns>Null if the datapath does not count bytes.</returns>
    public static string? Bytes(TrafficCounts counts) => counts.TotalPackets == 0 ? null : Humanize.Bytes(counts.TotalBytes);

    /// <summary>The mean round-trip time, and the share of retransmitted segments if there are any: <c>0.4 ms, 2.5 % resent</c>.</summary>
    /// <returns>Null if no socket of the flow was read.</returns>
    public static string? Tcp(TcpStatistics? tcp)
    {
        string?[] parts =
        [
            tcp?.MeanRoundTrip is { } time ? string.Create(CultureInfo.InvariantCulture, $"{time.TotalMilliseconds:0.0} ms") : null,
            tcp is { Retransmissions: > 0, Segments: > 0 }
                ? string.Create(CultureInfo.InvariantCulture, $"{100.0 * tcp.Retransmissions / tcp.Segments:0.#} % resent")
                : null,
        ];
        return string.Join(", ", parts.OfType<string>()) is { Length: > 0 } text ? text : null;
    }

    public static string Number(long count) => count.ToString(CultureInfo.InvariantCulture);

    /// <summary>The verdict to display. An allowed flow with failed attempts must not look healthy.</summary>
    public static string Verdict(TrafficRecord record) => record is { Flow.Verdict: TrafficVerdict.Allowed, HasFailed: true } ? "FAILED" : Verdict(record.Flow);

    /// <summary>The failed attempts and the deciding rule: <c>3 refused, 1 unanswered; allowed by …</c>.</summary>
    public static string? Reason(TrafficRecord record)
    {
        var failures = string.Join(", ", record.Outcomes.Entries().Where(o => o.Outcome != TrafficOutcome.Established && o.Attempts.Count > 0)
            .Select(o => $"{Number(o.Attempts.Count)} {record.Flow.Lookup?.ToString() ?? TrafficOutcomes.NameOf(o.Outcome)}"));
        return failures.Length == 0 ? record.Flow.EffectiveDecision?.Reason
            : record.Flow.EffectiveDecision is { } rule ? $"{failures}; {rule.Reason}" : failures;
    }

    public static string Verdict(TrafficFlow flow) => flow.Verdict == TrafficVerdict.Allowed ? "allowed" : EnumNames.Of(flow.Verdict).ToUpperInvariant();

    /// <summary>
    /// The address that the target's policies saw instead of the client's; null if they saw the client's address, or if the client's own policies decided.
    /// </summary>
    public static IpAddress? MasqueradeAddress(TrafficFlow flow) =>
        flow.Target.Kind == TrafficEndKind.Pod && flow.Egress is not { Verdict: not TrafficVerdict.Allowed } ? flow.TranslatedSource : null;

    public static string Target(TrafficFlow flow) => flow.HasEndpoint ? $"{flow.Target}" : "no endpoint";

    /// <summary>Source and target as <c>fabric why</c> takes them.</summary>
    public static (string Source, string Target) EndpointArguments(TrafficFlow flow)
    {
        // The IP family and the network can be selected only by address.
        var isByAddress = flow.Source.Address.IsV6 || flow.Network is not null;
        return (MasqueradeAddress(flow)?.ToString() ?? Format(flow.Source), Format(flow.Target));

        string Format(TrafficEnd end) => isByAddress || end.Pod is null ? $"{end.Address}" : $"{end}";
    }

    /// <summary>The arguments of the <c>fabric why</c> that explains a record's verdict at its own time.</summary>
    public static string[] WhyArguments(TrafficRecord record, TimeSpan? maxRange = null)
    {
        var lookBack = maxRange < s_lookBack ? maxRange.Value : s_lookBack;
        var (flow, (source, target)) = (record.Flow, EndpointArguments(record.Flow));
        return
        [
            "why", source, target, "--proto", flow.ProtocolName, .. flow.Port == 0 ? [] : new[] { "--port", Number(flow.Port) },
            "--since", Rfc3339TimeConverter.Text(record.Last - lookBack), "--until", Rfc3339TimeConverter.Text(record.Last),
        ];
    }
}
