using Fabric.FlowRecords;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Describes failures that only the client's sockets show: those after the handshake, and those that never leave the pod.</summary>
/// <param name="leg">Null if the endpoint is not known.</param>
/// <param name="failures">With one outcome, oldest first.</param>
internal sealed class SocketFindings(ClientRoute route, Leg? leg, List<Attempt> failures, Period period)
{
    private readonly long _count = Math.Max(1, Attempt.CountDistinct(failures));

    private string Target => leg is not null ? Workloads.FromPodName($"{leg.Target}")
        : route.Service is { Versions: [.., var last] } ? $"Service {last.Service.Key}" : $"{failures[^1].Flow.RequestedAddress}";

    private bool IsOutside => leg is { Target.Node: null };

    /// <summary>The statistics of the minutes with these failures, from both ends.</summary>
    private TcpStatistics Statistics => field ??= route.Traffic.Where(p => p.Leg == leg).Select(p => p.Sample).Union(leg?.TargetTraffic ?? [])
        .Where(sample => sample.Tcp!.Last >= failures[0].Time && sample.Tcp.First <= failures[^1].Time)
        .Select(sample => sample.Tcp!.Statistics).Aggregate((TcpStatistics?)null, TcpStatistics.Sum) ?? new TcpStatistics();

    /// <summary>Null unless most of the connections had been idle.</summary>
    private string? IdleTime => IsMost(Statistics.IdleFailures) ? DiagnosisText.Duration(Statistics.IdleMilliseconds / Statistics.IdleFailures) : null;

    private string WaitTime => DiagnosisText.Duration(Statistics.WaitMilliseconds / _count);

    private Remedy? ServerLogs => leg?.Target.Pod is { } pod ? new Remedy("See the server's log:", $"kubectl logs {DiagnosisText.KubectlArgs(pod)}") : null;

    public Finding Describe() => failures[^1].Outcome switch
    {
        TrafficOutcome.NoSourcePort => NoSourcePort(),
        TrafficOutcome.Untracked => Untracked(),
        TrafficOutcome.Reset => IdleTime is { } idle ? ResetWhenIdle(idle) : Reset(),
        TrafficOutcome.Closed => Closed(),
        _ when IsMost(Statistics.LargeStalls + Statistics.ReplyGaps) && HasSmallPacketsPassed() => LargePacketsLost(),
        TrafficOutcome.NoReply => NoReply(),
        _ when IsMost(Statistics.ZeroWindows) => ZeroWindow(),
        _ => IdleTime is { } idle && HasSmallPacketsPassed() ? StalledWhenIdle(idle) : Stalled(),
    };

    private bool IsMost(long count) => count > 0 && 2 * count >= _count;

    /// <summary>A path that fails completely stalls connections too, but then no handshake succeeds either.</summary>
    private bool HasSmallPacketsPassed() => !route.Attempts.Exists(p => p.Leg == leg
        && p.Attempt.Outcome is TrafficOutcome.Unanswered or TrafficOutcome.Unreachable && period.Contains(p.Attempt.Time, Attempt.Tolerance));

    private Finding Create(Cause cause, string reason) => new(cause, reason, period, leg);

    private Finding NoSourcePort() => Create(Cause.SourcePorts, "it has no source port left for this destination") with
    {
        Evidence = ["connect() then fails with \"Cannot assign requested address\", and sends no packet."],
        Remedy = new Remedy("Let the client close or reuse its connections. A wider net.ipv4.ip_local_port_range only postpones it."),
    };

    private Finding Untracked() => Create(Cause.InsidePod, $"its attempts fail inside {(route.Client.Pod is null ? "the node" : "its own pod")}") with
    {
        Evidence = [$"Its sockets to {failures[^1].Flow.RequestedAddress} never connected, and conntrack on {failures[^1].Node} saw none of their packets."],
        LikelyCause = route.Client.Pod is null ? "A firewall rule on the node drops or rejects them."
            : "A firewall rule, a route or a VPN in the pod diverts them, or a service mesh redirects them to a sidecar that is not running.",
        Remedy = new Remedy("Look at the rules and routes of the client's network namespace:", "iptables-save; nft list ruleset; ip route; ip neighbour"),
    };

    private Finding ResetWhenIdle(string idle) => Create(Cause.Reset, $"connections to {Target} are reset after they were idle") with
    {
        Evidence = [$"They had been idle for {idle} on average."],
        LikelyCause = IsOutside
            ? $"The server, or a NAT gateway, load balancer or firewall on the way, has an idle timeout of at most {idle}, and the client waits longer."
            : $"The server closes idle connections after at most {idle} (its keep-alive timeout), and the client reuses them later.",
        Remedy = new Remedy("Let the client close idle connections sooner, or raise that timeout. Against a device on the way, TCP keepalives help too."),
    };

    private Finding Reset() => Create(Cause.Reset, $"connections to {Target} are reset before the reply") with
    {
        Evidence = [$"The handshake succeeded. The reset came {WaitTime} after the request, on average."],
        IsUnexplained = true,
        LikelyCause = IsOutside ? "The server aborts them, or a firewall or proxy on the way rejects their content." : null,
        Remedy = ServerLogs,
    };

    private Finding Closed() => Create(Cause.Closed, $"{Target} closes connections without a reply") with
    {
        Evidence = [$"It acknowledged the request, and closed the connection after {WaitTime} on average."],
        IsUnexplained = true,
        LikelyCause = "The server or a proxy before it expects another protocol (TLS, the PROXY protocol), is at a limit, has no backend, or times out.",
        Remedy = ServerLogs,
    };

    private Finding NoReply() => Create(Cause.NoReply, $"{Target} accepts connections, but its replies don't come in time") with
    {
        Evidence = [$"The request was acknowledged, and no reply had come when the connection ended after {WaitTime} on average."],
        IsUnexplained = true,
        LikelyCause = "The server is overloaded, hangs, or waits for another service."
            + (IsOutside ? " Or its large packets are lost, because a link on the way has a smaller MTU." : ""),
        Remedy = leg?.Target.Pod is { } pod
            ? new Remedy("See whether the server's own connections fail:", $"kubectl fabric why {DiagnosisText.ShellQuote(pod)}") : null,
    };

    private Finding LargePacketsLost() => Create(Cause.Mtu, $"connections to {Target} stall, because large packets are lost") with
    {
        Evidence =
        [
            Statistics.ReplyGaps > Statistics.LargeStalls ? "The small end of a reply arrived, and the large packets before it never did."
                : "Large packets were retransmitted and never acknowledged.",
            "Handshakes, which have only small packets, succeed.",
        ],
        LikelyCause = $"A link on the way{(IsOutside ? $" beyond {route.Client.Node}" : "")} has a smaller MTU, and its ICMP errors are dropped.",
        Remedy = new Remedy("Let \"fragmentation needed\" and \"packet too big\" pass, clamp the MSS, or lower the agents' option mtu. To find the link:",
            $"tracepath -n {failures[^1].Flow.Target.Address}"),
    };

    private Finding ZeroWindow() => Create(Cause.Stalled, $"connections stall, because {Target} does not read their data") with
    {
        Evidence = ["Its receive window stayed closed for seconds, and its kernel answered the probes."],
        LikelyCause = "The server hangs, or is slower than the client sends.",
        Remedy = ServerLogs,
    };

    private Finding StalledWhenIdle(string idle) => Create(Cause.Stalled, $"connections to {Target} stall after they were idle") with
    {
        Evidence = [$"After {idle} without traffic, on average, their packets were retransmitted and never acknowledged."],
        IsUnexplained = !IsOutside,
        LikelyCause = $"A NAT gateway, load balancer or firewall on the way forgets connections that are idle for at most {idle}, and drops their packets.",
        Remedy = new Remedy("Let the client send TCP keepalives more often than that, or close idle connections sooner."),
    };

    private Finding Stalled() => Create(Cause.Stalled, $"established connections to {Target} stall") with
    {
        Evidence = ["Their packets were retransmitted for seconds, and not acknowledged."],
        IsUnexplained = true,
        Remedy = new Remedy("On the client's node, this shows how far the packets get:", $"tcpdump -ni any host {failures[^1].Flow.Target.Address}"),
    };
}
