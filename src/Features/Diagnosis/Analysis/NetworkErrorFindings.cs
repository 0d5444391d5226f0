using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Explains failures with the errors that the network stacks of the client, the server and their nodes reported at the same time.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class NetworkErrorFindings(EvidenceSource source, IReadOnlyDictionary<NodeName, NodeEvidence> evidence)
{
    /// <summary>An error that was last counted longer ago has ended.</summary>
    private static readonly TimeSpan s_currentTime = TimeSpan.FromSeconds(15);

    public void Refine(ClientRoute route)
    {
        for (var i = 0; i < route.Findings.Count; i++)
        {
            if (route.Findings[i] is { Failures: [var first, ..] failures } finding)
                route.Findings[i] = Refine(route, finding, new Period(first.Time, failures[^1].Time));
        }
        AddDroppedDatagrams(route);
    }

    /// <summary>The errors of a pod, or of its node's own network for any other end.</summary>
    public IEnumerable<NetworkError> ErrorsOf(ConnectionEnd end, Period period) =>
        (end.Node is { } node ? evidence.GetValueOrDefault(node)?.Errors ?? [] : []).Where(error => Overlaps(error, period)
            && (error.Address is { } owner ? end.Addresses.Contains(owner) && Overlaps(error, end.Period) : end.Pod is null));

    /// <summary>The errors that are still being counted at the end of the time range.</summary>
    public IEnumerable<NetworkError> CurrentErrorsOf(ConnectionEnd end) => ErrorsOf(end, Period.Since(source.EndTime - s_currentTime));

    /// <summary>A sentence for each kind of error that loses packets or requests.</summary>
    public static IEnumerable<string> Describe(IEnumerable<NetworkError> errors, string owner) =>
        from kind in errors.GroupBy(error => error.Kind)
        let count = DiagnosisText.Count(kind.Sum(error => error.Count), "time")
        let port = kind.Last().Port > 0 ? $" on tcp/{kind.Last().Port}" : ""
        let text = kind.Key switch
        {
            NetworkErrorKind.AcceptQueueFull => $"had a full accept queue{port}",
            NetworkErrorKind.NotReading => $"left requests{port} unread for seconds",
            NetworkErrorKind.DatagramsDropped => $"dropped UDP datagrams {count}, because a socket's receive buffer was full",
            NetworkErrorKind.BadChecksum => $"dropped packets with a wrong checksum {count}",
            NetworkErrorKind.ReversePath => $"dropped packets {count} in its reverse path filter (rp_filter)",
            NetworkErrorKind.Reassembly => $"failed {count} to reassemble fragments",
            NetworkErrorKind.SocketMemory => "ran out of memory for TCP (net.ipv4.tcp_mem)",
            _ => null,
        }
        where text is not null
        select $"{owner} {text}, last at {DiagnosisText.Time(kind.Max(error => error.Last))}.";

    private static bool Overlaps(NetworkError error, Period period) =>
        period.From - error.Last <= Attempt.Tolerance && error.First - period.To <= Attempt.Tolerance;

    private static Finding SourcePorts(Finding finding, NetworkError error) => finding with
    {
        Evidence = finding.Evidence.Insert(0, $"All {error.Limit:N0} ports of its range are used by connections to {error.Peer}, port {error.Port}, "
            + (error.Kind == NetworkErrorKind.SourcePortsOpen ? "which are still open." : "most of them closed and in the state TIME_WAIT.")),
        LikelyCause = error.Kind == NetworkErrorKind.SourcePortsOpen ? "The client leaks connections." : "The client opens a new connection for each request.",
    };

    private static Finding AcceptQueue(Finding finding, Leg leg, NetworkError error) => finding with
    {
        Cause = Cause.AcceptQueue,
        Reason = $"the accept queue of {Workloads.FromPodName($"{leg.Target}")} on tcp/{leg.Port} is full",
        IsUnexplained = false,
        Evidence = [$"Its kernel dropped handshakes{(error.Limit > 0 ? $", because its backlog of {error.Limit:N0} was reached" : "")}."],
        LikelyCause = "The server accepts connections more slowly than they come: it is overloaded, throttled or hung, or its backlog is too small.",
        Remedy = new Remedy("Add replicas or workers. For short bursts, raise the server's listen backlog and net.core.somaxconn."),
    };

    private Finding Refine(ClientRoute route, Finding finding, Period period)
    {
        var (ofClient, last) = (ErrorsOf(route.Client, period).ToList(), finding.Failures[^1]);
        var toTarget = ofClient.FindAll(error => (error.Peer, error.Port) == (last.Flow.Target.Address, last.Flow.Port)
            || (error.Peer, error.Port) == (last.Flow.RequestedAddress, last.RequestedPort));
        if (finding.Cause == Cause.SourcePorts)
            return toTarget.FindLast(error => error.Limit > 0) is { } ports ? SourcePorts(finding, ports) : finding;
        // A Service proxy answers with ICMP errors too, when it has no endpoint. Those are about the Service's address, and not about a pod's.
        var isNearEmptyService = route.Findings.Exists(other => other.Cause == Cause.NoEndpoint
            && (other.Period.Contains(period.From, s_currentTime) || other.Period.Contains(period.To, s_currentTime)));
        if (finding is { Cause: Cause.Unreachable, Leg: not null } or { Cause: Cause.Refused or Cause.NoListener, IsUnexplained: true, Leg: not null }
            && finding.Leg is var target && toTarget.FindLast(error => error.Kind >= NetworkErrorKind.IcmpNoRoute
                && (error.Peer == target.Address || target.Target.Pod is null && !isNearEmptyService)) is { } icmp)
            return Icmp(finding, target, icmp);
        if (finding is not { Leg: { } leg } || !finding.IsUnexplained && finding.Cause is not (Cause.Reset or Cause.BrokenPath))
            return finding;

        var ofServer = ErrorsOf(leg.Target, period).Where(error => AppliesTo(error, route, leg)).ToList();
        var isLost = finding.Cause is not (Cause.Refused or Cause.NoListener or Cause.Closed);
        if (isLost && ofServer.FindLast(error => error.Kind == NetworkErrorKind.AcceptQueueFull) is { } full)
            return AcceptQueue(finding, leg, full);
        var nodeErrors = leg.Nodes.Distinct().SelectMany(node => Describe(
            ErrorsOf(new ConnectionEnd(node, null, [], Period.Always), period).Where(error => error.Port == 0 && AppliesTo(error, route, leg)),
            $"Node {node}"));
        string[] facts =
        [
            .. Describe(ofServer, $"{leg.Target}"),
            .. Describe(ofClient.Where(error => error.Port == 0 && AppliesTo(error, route, leg) && route.Client.Pod is not null), $"{route.Client}"),
            .. leg.Target.Pod is null && leg.Target.Node is not null ? [] : nodeErrors,
        ];
        finding = finding with { Evidence = finding.Evidence.AddRange(isLost ? facts : []) };
        if (finding.Cause == Cause.NoAnswer && route.Protocol == PacketProtocol.Tcp && facts.Length == 0 && IsWatched(leg.Target, ofServer))
        {
            return finding with
            {
                Evidence = finding.Evidence.Add("Its accept queue did not overflow."),
                LikelyCause = "A firewall inside the pod, such as a VPN sidecar's or a mesh's, drops the packets, or its routes send the replies elsewhere.",
                Remedy = new Remedy($"In {leg.Target}, look at the rules and routes:", "iptables-save; nft list ruleset; ip route"),
            };
        }
        return finding.Cause == Cause.Reset ? WithSender(finding, leg, ofServer) : WithServerError(finding, leg, ofServer);
    }

    /// <summary>Whether an error concerns the route's protocol and the target's port.</summary>
    public static bool AppliesTo(NetworkError error, ClientRoute route, Leg leg) => error.Peer is null
        && (error.Port == 0 || error.Port == leg.Port) && error.Kind switch
        {
            NetworkErrorKind.DatagramsDropped or NetworkErrorKind.Reassembly => route.Protocol != PacketProtocol.Tcp,
            NetworkErrorKind.AcceptQueueFull or NetworkErrorKind.NotReading or NetworkErrorKind.SocketMemory => route.Protocol == PacketProtocol.Tcp,
            _ => true,
        };

    private static string FullBufferReason(Leg leg) => $"{Workloads.FromPodName($"{leg.Target}")} drops datagrams, because its receive buffer is full";

    /// <summary>A sender that expects no answer sees no failure, so the receiver's counter is the only evidence.</summary>
    private void AddDroppedDatagrams(ClientRoute route)
    {
        foreach (var leg in route.Legs.Where(leg => route.Protocol == PacketProtocol.Udp && leg.Target.Pod is not null))
        {
            var drops = ErrorsOf(leg.Target, leg.Period.Intersect(Period.Since(source.Range.Since)))
                .Where(e => e.Kind == NetworkErrorKind.DatagramsDropped).ToList();
            if (drops is not [var first, ..] || route.Attempts.Exists(p => p.Leg == leg))
                continue;
            var period = new Period(first.First, source.EndTime - drops[^1].Last < s_currentTime ? DateTimeOffset.MaxValue : drops[^1].Last);
            route.Findings.Add(new Finding(Cause.NoAnswer, FullBufferReason(leg), period, leg)
            {
                IsIntermittent = true,
                Evidence = [.. Describe(drops, $"{leg.Target}"), "The counter is the whole pod's, so it includes other senders and ports."],
                LikelyCause = "The server reads more slowly than the datagrams come, at least in bursts.",
                Remedy = new Remedy("Raise the server's receive buffer (SO_RCVBUF, net.core.rmem_max), or give it more CPU or replicas."),
            });
        }
    }

    private static Finding WithServerError(Finding finding, Leg leg, List<NetworkError> ofServer)
    {
        var server = Workloads.FromPodName($"{leg.Target}");
        var reason = finding.Cause is not (Cause.NoAnswer or Cause.NoReply or Cause.Stalled) ? null
            : ofServer.Exists(error => error.Kind == NetworkErrorKind.NotReading) ? $"{server} does not read its requests"
            : ofServer.Exists(error => error.Kind == NetworkErrorKind.DatagramsDropped) ? FullBufferReason(leg)
            : null;
        if (reason is null && finding.Cause == Cause.NoAnswer && ofServer.Exists(error => error.Kind == NetworkErrorKind.ReversePath))
        {
            return finding with
            {
                LikelyCause = $"The packets reach {leg.Target.Pod ?? leg.Target.Node?.Value} on another interface than its route back uses, "
                    + "and its strict reverse path filter (rp_filter=1) drops them.",
                Remedy = new Remedy("Set rp_filter to 2 on that interface, or route the replies through it."),
            };
        }
        return reason is null ? finding : finding with
        {
            Reason = reason, IsUnexplained = false, LikelyCause = "The server hangs, is throttled by its CPU limit, or has no free worker.",
        };
    }

    /// <summary>Says whether the server's own kernel sent the resets.</summary>
    private Finding WithSender(Finding finding, Leg leg, List<NetworkError> ofServer)
    {
        if (ofServer.Exists(error => error.Kind == NetworkErrorKind.ResetsSent))
        {
            return finding with
            {
                Evidence = finding.Evidence.Add($"The kernel of {leg.Target} sent resets at that time."),
                LikelyCause = finding.LikelyCause ?? "The server closes them with the request unread: it is at a limit, rejects the client, or crashes.",
            };
        }
        return !IsWatched(leg.Target, ofServer) ? finding : finding with
        {
            Evidence = finding.Evidence.Add($"The kernel of {leg.Target} counted no reset of its own."),
            LikelyCause = "Something on the way sends the resets: a firewall, or a node whose conntrack has dropped the connection.",
        };
    }

    /// <summary>Whether a pod's counters have just been read, so that the absence of an error is evidence too.</summary>
    private bool IsWatched(ConnectionEnd end, List<NetworkError> errors) =>
        end is { Pod: { } pod, Period.IsOpen: true, Node: { } node } && source.IsLive && source.Team?.Owns(pod) != false
        && !source.MissingNodes.ContainsKey(node)
        && evidence.GetValueOrDefault(node)?.PodStates.LastOrDefault(state => state.Key == pod) is { RuntimeClass: null }
        && !errors.Concat(CurrentErrorsOf(end with { Pod = null })).Any(error => error.Kind == NetworkErrorKind.NoSockets);

    private Finding Icmp(Finding finding, Leg leg, NetworkError error)
    {
        // NAT gives an endpoint's errors the address that the client dialled.
        var sender = error.Sender == finding.Failures[^1].Flow.RequestedAddress ? leg.Address : error.Sender!.Value;
        var node = source.OwnerOf(sender) is { } owner && owner.HasAddress(sender) ? owner.Name
            : evidence.FirstOrDefault(other => other.Value.Routes.Any(scan => scan.Source == sender)) is { Value: not null } host ? host.Key
            : sender == leg.Address && leg.Target.Pod is null ? leg.Target.Node : null;
        var place = node is not null ? $"on {node}"
            : sender == leg.Address && leg.Target.Pod is { } pod ? $"inside {Workloads.FromPodName(pod)}" : $"at {sender}";
        var (code, isFirewall) = error.Kind switch
        {
            NetworkErrorKind.IcmpProhibited => ("administratively prohibited", true),
            NetworkErrorKind.IcmpPortUnreachable => ("port unreachable", true),
            NetworkErrorKind.IcmpNoRoute => ("network unreachable", sender == leg.Address),
            _ => ("host unreachable", sender == leg.Address),
        };
        var router = node?.Value ?? $"the router {sender}";
        return finding with
        {
            Cause = finding.Cause == Cause.NoListener ? Cause.Refused : finding.Cause,
            Reason = isFirewall ? $"a firewall {place} rejects it" : $"{router} reports {leg.Target} as unreachable",
            IsUnexplained = false,
            Evidence = finding.Evidence.Add($"{sender} answered with the ICMP error \"{code}\"."),
            LikelyCause = isFirewall ? null : error.Kind == NetworkErrorKind.IcmpNoRoute ? $"There is no route to {leg.Address} on {router}."
                : $"The host is off or does not answer ARP or neighbour discovery, or {router} has a route or a rule that rejects it.",
            Remedy = isFirewall
                ? new Remedy($"Open port {leg.Port} in the firewall {place}. This lists its rules there:", "(nft list ruleset; iptables-save) | grep -i reject")
                : new Remedy($"Check the route on {router}:", $"ip route get {leg.Address}"),
        };
    }
}
