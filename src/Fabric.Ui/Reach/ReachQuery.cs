using System.Globalization;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.Diagnosis;
using Fabric.History;
using Fabric.Ui.State;

namespace Fabric.Ui.Reach;

/// <summary>The reachability query in the URL: source, target, protocol, port and look-back period.</summary>
/// <param name="LookBack">The name of one of the <see cref="LookBackSpans"/>; null to look back until the cause is found.</param>
public sealed record ReachQuery(string From, string To, string? Protocol, ushort? Port, string? LookBack)
{
    public const string FromParameter = "from";
    public const string ToParameter = "to";
    public const string PortParameter = "port";
    public const string ProtocolParameter = "proto";
    public const string LookBackParameter = "back";

    public const string Ping = "icmp";

    /// <summary>The look-back periods. A null length means the whole journals.</summary>
    public static readonly (string Name, string Label, TimeSpan? Length)[] LookBackSpans =
    [
        ("1h", "an hour", TimeSpan.FromHours(1)), ("6h", "6 hours", TimeSpan.FromHours(6)), ("1d", "a day", TimeSpan.FromDays(1)),
        ("7d", "a week", TimeSpan.FromDays(7)), ("all", "everything", null),
    ];

    /// <summary>False if the source or target is a workload, a DNS name or similar, which can't be traced as one packet.</summary>
    public bool IsSinglePacket => !IsUntraceable(From) && !IsUntraceable(To);

    /// <summary>The source in the URL, or else the selected pod.</summary>
    public static string? GetSource(ViewState state) => state[FromParameter] ?? (state.Selected is { Kind: Selection.Pod } pod ? pod.Name : null);

    /// <returns>Null if the source or target is missing.</returns>
    public static ReachQuery? Parse(ViewState state) => GetSource(state) is { } from && state[ToParameter] is { } to
        ? new ReachQuery(from, to, state[ProtocolParameter], PortOf(state[PortParameter]), state[LookBackParameter])
        : null;

    /// <exception cref="CommandException">The parameters don't describe a valid packet.</exception>
    public PacketQuery ToPacketQuery() => PacketDescription.Parse(From, To, Protocol, Protocol == Ping ? null : Port, names: ("From", "To"));

    /// <summary>Whether a diagnosis is about the packet of <see cref="ToPacketQuery"/>.</summary>
    /// <remarks>For a missing protocol or port, a diagnosis takes those of the Service or of recorded attempts, but a trace takes fixed defaults.</remarks>
    public bool IsSamePacketAs(DiagnosisResult diagnosis)
    {
        var (traced, diagnosed) = (ToPacketQuery(), diagnosis.Trace.Packet);
        return Port is null && Protocol != Ping
            ? (traced.Protocol, traced.Port) == (diagnosed?.Protocol, diagnosed?.Port)
            : traced.Protocol == (diagnosed ?? traced).Protocol;
    }

    private static bool IsUntraceable(string endpoint) =>
        EndpointName.Parse(endpoint, "") is not { Kind: EndpointKind.Any or EndpointKind.Address, Port: null };

    private static ushort? PortOf(string? text) =>
        ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0 ? port : null;
}
