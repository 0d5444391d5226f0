using System.Collections.Immutable;
using Fabric.FlowRecords;

namespace Fabric.Diagnosis;

/// <summary>Describes failures that only the client's sockets show: those after the handshake, and those that never leave the pod.</summary>
/// <param name="leg">Null if the endpoint is not known.</param>
/// <param name="failures">With one outcome, oldest first.</param>
internal sealed class SocketFailures(ClientRoute route, Leg? leg, IReadOnlyList<Attempt> failures)
{
    public long Count { get; } = Math.Max(1, Attempt.CountDistinct(failures));

    /// <summary>The statistics of the minutes with these failures, from both ends.</summary>
    public TcpStatistics Statistics => field ??= route.Traffic.Where(p => p.Leg == leg).Select(p => p.Sample).Union(leg?.TargetTraffic ?? [])
        .Where(sample => sample.Tcp!.Last >= failures[0].Time && sample.Tcp.First <= failures[^1].Time)
        .Select(sample => sample.Tcp!.Statistics).Aggregate((TcpStatistics?)null, TcpStatistics.Sum) ?? new TcpStatistics();

    private string WaitTime => DiagnosisText.Duration(Statistics.WaitMilliseconds / Count);

    private Remedy? ServerLogs => leg?.Target.Pod is { } pod ? new Remedy("See the server's log:", $"kubectl logs {DiagnosisText.KubectlArgs(pod)}") : null;

    public bool IsMost(long count) => count > 0 && 2 * count >= Count;

    /// <summary>A path that fails completely stalls connections too, but then no handshake succeeds either.</summary>
    public bool HaveHandshakesPassed(Period period) => !route.Attempts.Exists(p => p.Leg == leg
        && p.Attempt.Outcome is TrafficOutcome.Unanswered or TrafficOutcome.Unreachable && period.Contains(p.Attempt.Time, Attempt.Tolerance));

    public Finding Describe(Period period)
    {
        var (last, target) = (failures[^1], route.NameOf(leg));
        return last.Outcome switch
        {
            TrafficOutcome.NoSourcePort => Create(Cause.SourcePorts, Symptom.NoSourcePort, "it has no source port left for this destination",
                new Remedy("Let the client close or reuse its connections. A wider net.ipv4.ip_local_port_range only postpones it."),
                "connect() then fails with \"Cannot assign requested address\", and sends no packet."),
            TrafficOutcome.Untracked =>
                Create(Cause.InsidePod, Symptom.Unsent, $"its attempts fail inside {(route.Client.Pod is null ? "the node" : "its own pod")}",
                new Remedy("Look at the rules and routes of the client's network namespace:", "iptables-save; nft list ruleset; ip route; ip neighbour"),
                $"Its sockets to {last.Flow.RequestedAddress} never connected, and conntrack on {last.Node} saw none of their packets."),
            TrafficOutcome.Reset => Create(Cause.Reset, Symptom.Reset, $"connections to {target} are reset before the reply", ServerLogs,
                IsMost(Statistics.IdleFailures) ? [] : [$"The handshake succeeded. The reset came {WaitTime} after the request, on average."]),
            TrafficOutcome.Closed => Create(Cause.Closed, Symptom.Closed, $"{target} closes connections without a reply", ServerLogs,
                $"It acknowledged the request, and closed the connection after {WaitTime} on average."),
            _ when IsMost(Statistics.LargeStalls + Statistics.ReplyGaps) && HaveHandshakesPassed(period) =>
                Create(Cause.Mtu, Symptom.LargeLost, $"connections to {target} stall, because large packets are lost",
                    new Remedy("Let \"fragmentation needed\" and \"packet too big\" pass, clamp the MSS, or lower the agents' option mtu. To find the link:",
                        $"tracepath -n {last.Flow.Target.Address}"),
                    Statistics.ReplyGaps > Statistics.LargeStalls ? "The small end of a reply arrived, and the large packets before it never did."
                        : "Large packets were retransmitted and never acknowledged.",
                    "Handshakes, which have only small packets, succeed."),
            TrafficOutcome.NoReply => Create(Cause.NoReply, Symptom.NoReply, $"{target} accepts connections, but its replies don't come in time",
                leg?.Target.Pod is { } pod ? new Remedy("See whether the server's own connections fail:", $"kubectl fabric why {DiagnosisText.ShellQuote(pod)}")
                    : null,
                $"The request was acknowledged, and no reply had come when the connection ended after {WaitTime} on average."),
            _ when IsMost(Statistics.ZeroWindows) => Create(Cause.Stalled, Symptom.NoReply, $"connections stall, because {target} does not read their data",
                ServerLogs, "Its receive window stayed closed for seconds, and its kernel answered the probes."),
            _ => Create(Cause.Stalled, Symptom.Stalled, $"established connections to {target} stall",
                new Remedy("On the client's node, this shows how far the packets get:", $"tcpdump -ni any host {last.Flow.Target.Address}"),
                "Their packets were retransmitted for seconds, and not acknowledged."),
        };

        Finding Create(Cause cause, Symptom symptom, string reason, Remedy? remedy, params ImmutableArray<string> evidence) =>
            new(cause, (symptom, symptom is Symptom.Unsent or Symptom.NoSourcePort ? $"{route.Client.Pod is null}" : target), reason, period, leg)
            {
                Symptom = symptom, Remedy = remedy, Evidence = evidence,
            };
    }
}
