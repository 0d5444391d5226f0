using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>What <c>--probe</c> found from one client.</summary>
/// <param name="Error">Why it did not run; null if it did.</param>
public sealed record ProbeResult(string Client, string? Error, ProbeReport? Report)
{
    [JsonIgnore]
    public string Heading => Report is null ? $"The probe from {Client} did not run: {Error}" : $"Probed from {Client} ({Report.Source}):";

    /// <summary>A line for each experiment.</summary>
    [JsonIgnore]
    public IEnumerable<(string Experiment, string Result)> Lines => Report is not { } report ? [] :
    [
        .. report.Lookups.Select(lookup => ("DNS", Describe(lookup))),
        .. report.Connections.Select(probe => ("TCP", Describe(probe))),
        .. report.Hops.IsEmpty ? [] : new[] { ("route", string.Join(" → ", report.Hops.Select(hop => hop.Router))) },
        .. report.Mtu is { } mtu ? new[] { ("MTU", Describe(mtu)) } : [],
        .. report.Tls is { } tls ? new[] { ("TLS", Describe(tls)) } : [],
        .. report.Observed.CountBy(Describe).Select(kind => ("client", $"{DiagnosisText.Count(kind.Value, "connection")} {kind.Key}")),
    ];

    private static string Describe(ProbeOutcome outcome) => outcome switch
    {
        ProbeOutcome.Answered => "connected",
        ProbeOutcome.Refused => "refused",
        ProbeOutcome.Unanswered => "no answer",
        ProbeOutcome.Unreachable => "unreachable",
        ProbeOutcome.NotSent => "not sent",
    };

    private static string Describe(LookupProbe lookup) => $"{lookup.Name} at {lookup.Resolver}: " + (lookup.Addresses.IsEmpty
        ? lookup.Error ?? Describe(lookup.Outcome)
        : $"{DiagnosisText.List(lookup.Addresses.Select(address => $"{address}"))} after {DiagnosisText.Duration(lookup.Milliseconds)}");

    private static string Describe(ConnectProbe probe) => $"{probe.Address}, port {probe.Port}: {Describe(probe.Outcome)}"
        + (probe.IcmpSender is { } sender ? $" (ICMP from {sender})" : "")
        + (probe.Outcome == ProbeOutcome.Answered ? $" after {DiagnosisText.Duration(probe.Milliseconds)}" : "");

    private static string Describe(MtuProbe mtu) => mtu.LargestBytes == 0 ? $"not measured, because {mtu.Address} answers no pings"
        : $"{mtu.LargestBytes} of {mtu.InterfaceBytes} bytes reach {mtu.Address}{(mtu.ReportedBytes is null ? "" : ", as an ICMP error says")}";

    private static string Describe(TlsProbe tls) => tls.Certificate is not { } certificate ? $"the server answers with {tls.Reply}"
        : $"a certificate for {DiagnosisText.List(certificate.Names)} from {certificate.Issuer}, valid until "
            + $"{Rfc3339TimeConverter.Text(certificate.NotAfter)[..10]}";

    private static string Describe(ObservedConnection seen) =>
        $"sent {seen.Request}, and got {seen.Reply}{(seen.ClientAlert is { } alert ? $"; the client ended with {alert}" : "")}";
}
