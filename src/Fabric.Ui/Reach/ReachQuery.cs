using System.Globalization;
using Fabric.Ui.State;

namespace Fabric.Ui.Reach;

/// <summary>The reachability query in the URL: source, target, protocol, port and look-back period.</summary>
/// <param name="LookBack">The name of one of the <see cref="LookBackSpans"/>; null for the first.</param>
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

    /// <summary>The source in the URL, or else the selected pod.</summary>
    public static string? GetSource(ViewState state) => state[FromParameter] ?? (state.Selected is { Kind: Selection.Pod } pod ? pod.Name : null);

    /// <returns>Null if the source or target is missing.</returns>
    public static ReachQuery? Parse(ViewState state) => GetSource(state) is { } from && state[ToParameter] is { } to
        ? new ReachQuery(from, to, state[ProtocolParameter], PortOf(state[PortParameter]), state[LookBackParameter])
        : null;

    private static ushort? PortOf(string? text) =>
        ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0 ? port : null;
}
