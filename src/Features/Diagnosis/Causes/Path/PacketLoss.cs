using Fabric.CommandLine;
using Fabric.FlowRecords;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The path loses a share of all packets. Connections still work, but wait for their retransmissions.</summary>
internal sealed class PacketLoss() : Hypothesis(Symptom.Lost | Symptom.NoReply | Symptom.LargeLost | Symptom.NoFailure)
{
    /// <summary>Fewer retransmissions are normal, such as the probes for a lost last segment.</summary>
    private const int MinRetransmissions = 8, MinLostPings = 3;
    private const double MinShare = 0.04;

    private static readonly TimeSpan s_window = TimeSpan.FromMinutes(1);

    protected override Verdict? Test(Case c)
    {
        if (c.Leg is not { } leg || c.Failure.Cause == Cause.NodeDown)
            return null;
        var during = c.Span with { From = c.Span.From - s_window };
        // An outage retransmits too.
        var samples = c.Route.Traffic.Where(p => p.Leg == leg && during.Contains(p.Sample.Time, Attempt.Tolerance)).Select(p => p.Sample.Tcp!)
            .Where(tcp => !c.IsWithoutFailure || !c.Route.Findings.Exists(other =>
                !other.Failures.IsEmpty && tcp.First - other.Period.To <= Facts.CurrentTime && other.Period.From <= tcp.Last));
        var tcp = samples.Select(bucket => bucket.Statistics).Aggregate((TcpStatistics?)null, TcpStatistics.Sum) ?? new TcpStatistics();
        var resent = $"{100 * tcp.Retransmissions / Math.Max(1, tcp.Segments)} % of the client's {tcp.Segments:N0} segments were sent again";
        var isRemarkable = tcp.Retransmissions >= MinRetransmissions && tcp.Retransmissions >= MinShare * tcp.Segments;
        var pings = c.Facts.Of(c.Route.Client.Node).PathLosses
            .LastOrDefault(loss => (loss.Peer, loss.IsV6) == (leg.Target.Node, leg.Address.IsV6) && during.Contains(loss.At, Facts.CurrentTime));
        if (pings is { Lost: >= MinLostPings } && pings.Lost < pings.Sent * 0.8 && tcp.Retransmissions > 0)
        {
            var pair = List(new[] { c.Route.Client.Node!.Value, pings.Peer }.Order().Select(node => node.Value));
            var errors = c.Hops.SelectMany(hop => c.Facts.Of(hop.Node).HostChanges
                .Where(change => change.Kind == HostChangeKind.LinkErrors && during.Contains(change.At, s_window)).TakeLast(1).Select(hop.Describe));
            return c.Explain(pair, $"the path between {pair} loses packets") with
            {
                Cause = Cause.PacketLoss, IsIntermittent = true,
                Evidence = [$"At {Time(pings.At)}, {pings.Lost} of {pings.Sent} pings on it got no reply.", .. isRemarkable ? [Sentence(resent)]
                    : (string[])[], .. errors],
                Remedy = new Remedy("Check the cables, the switches and the load between them. On each node, this shows the links' errors:", "ip -s link"),
            };
        }
        return !isRemarkable || !c.IsWithoutFailure && !c.Failure.IsIntermittent ? null
            : c.IsWithoutFailure ? new Doubt($"packets to or from {c.Server} are lost: {resent}") : new Observation(Sentence(resent));
    }
}
