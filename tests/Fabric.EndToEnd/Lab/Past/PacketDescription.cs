using Fabric.History;
using Fabric.Ovs.Tracing;

namespace Fabric.EndToEnd;

/// <summary>A packet that the running switches were asked about, and what they said.</summary>
internal sealed record PacketDescription(DateTimeOffset At, DateTimeOffset AnsweredAt, PacketQuery Question, Exchange Live)
{
    /// <summary>Each bridge on the way with the port that the packet left by, or the flow that ended it; then the answer's way.</summary>
    public static string WayOf(Exchange exchange) => exchange.NotSentReason ?? string.Join('\n',
        new[] { exchange.Packet, exchange.Reply }.OfType<PacketPath>().SelectMany(j => j.Hops.Select(Words).Append(j.Outcome.ToString()!)));

    private static string Words(Hop hop) => $"{hop.Node.Name}, in by {hop.InPort}: " + (hop.Trace.Verdict is TraceVerdict.Sent sent
        ? $"out by {string.Join(", ", sent.Outputs.Select(o => o.Port))}"
        : hop.Trace.Verdict.ToString());
}
