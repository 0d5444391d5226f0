using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>
/// Assigns each failed connection attempt to a finding (a diagnosed cause). An attempt with a null outcome was denied by a policy.
/// Failures that no rule or node fault explains are classified by where their packets were last seen.
/// </summary>
/// <param name="nodesWithRecords">The nodes whose flow records were read.</param>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class OutcomeFindings(EvidenceSource source, IReadOnlyDictionary<NodeName, NodeEvidence> evidence, IReadOnlySet<NodeName> nodesWithRecords)
{
    /// <summary>The maximum gap between the failures of one incident. After this time without a failure, the incident has ended.</summary>
    public static TimeSpan MaxGap { get; } = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan s_maxScanAge = TimeSpan.FromMinutes(1);

    public void AddTo(ClientRoute route)
    {
        var unexplained = new List<(Attempt Attempt, Leg? Leg)>();
        // The target's node knows of denials, and of large replies that were never acknowledged.
        var hasSeenStall = route.Attempts.Exists(p => p.Attempt.Outcome is TrafficOutcome.Stalled or TrafficOutcome.NoReply);
        var denied = route.Legs.SelectMany(leg => leg.TargetAttempts.Where(a => a.Outcome is null || a.Outcome == TrafficOutcome.Stalled && !hasSeenStall),
            (leg, arrival) => (Attempt: arrival, Leg: (Leg?)leg));
        foreach (var (attempt, leg) in route.Attempts.Where(p => !p.Attempt.IsSuccess).Concat(denied).OrderBy(p => p.Attempt.Time))
        {
            // Prefer node and path faults: a packet that is lost in transit never reaches the target's policies.
            if ((route.Findings.Find(f => f.Cause is Cause.NodeDown or Cause.BrokenPath && leg is not null && f.Explains(attempt, leg, default))
                ?? route.Findings.Find(f => f.Explains(attempt, leg, default))
                ?? route.Findings.Find(f => !f.IsMomentary && f.Explains(attempt, leg, Attempt.Tolerance))) is { } finding)
                finding.Failures = finding.Failures.Add(attempt);
            else if ((attempt.Count > 0 || attempt.Outcome is not null) && !IsTrackedToo(route, attempt))
                unexplained.Add((attempt, leg));
        }
        var periods = new FailurePeriods(route, source.EndTime);
        var bursts = unexplained.GroupBy(p => (p.Leg, p.Attempt.Outcome), p => p.Attempt).SelectMany(
            group => SplitAtGaps(group).SelectMany(burst => periods.SplitAtLastSuccess(group.Key.Leg, burst)), (group, failures) => (group.Key.Leg, failures));
        route.Findings.AddRange(bursts.Select(e => Describe(route, e.Leg, e.failures, periods.PeriodOf(e.Leg, e.failures)) with
        {
            Failures = [.. e.failures], IsIntermittent = periods.IsPartial(e.Leg, e.failures),
        }).ToList());
    }

    public static IEnumerable<List<Attempt>> SplitAtGaps(IEnumerable<Attempt> failures)
    {
        var burst = new List<Attempt>();
        foreach (var failure in failures)
        {
            if (burst is [.., var last] && failure.Time - last.Time > MaxGap)
            {
                yield return burst;
                burst = [];
            }
            burst.Add(failure);
        }
        yield return burst;
    }

    /// <summary>An attempt may have been missed by conntrack's reader. It stayed in the pod only if the node saw none like it.</summary>
    private static bool IsTrackedToo(ClientRoute route, Attempt attempt) => attempt.Outcome == TrafficOutcome.Untracked && route.Attempts.Exists(p =>
        p.Attempt is { IsSuccess: false, IsAfterHandshake: false, Outcome: not TrafficOutcome.Untracked } other
        && new Period(other.PreviousTime ?? other.Time, other.Time).Contains(attempt.Time, 2 * Attempt.Tolerance));

    private Finding Describe(ClientRoute route, Leg? leg, List<Attempt> failures, Period period)
    {
        var finding = DescribeOutcome(route, leg, failures, period);
        if (leg is null || ExitOf(leg, failures) is not { } exit || finding.Cause is Cause.Policy or Cause.InsidePod or Cause.SourcePorts)
            return finding;
        finding = finding with { Evidence = [$"The rules allow it, and the packets were {exit.Outcome}.", .. finding.Evidence] };
        // If the exit changed when the failure began, name that change as the origin: a firewall may admit only the former source address.
        return leg.Exits.IndexOf(exit) is > 0 and var index && (period.From - exit.From).Duration() < 2 * Attempt.Tolerance
            ? finding with { Origin = exit.Origin, Evidence = finding.Evidence.Insert(1, $"Before that, they were {leg.Exits[index - 1].Outcome}.") }
            : finding;
    }

    /// <summary>How packets left the pod network midway through the failures. The first and last failures may overlap with a change.</summary>
    private static NetworkExit? ExitOf(Leg leg, List<Attempt> failures)
    {
        var middle = failures[0].Time + (failures[^1].Time - failures[0].Time) / 2;
        return leg.Exits.FindLast(exit => exit.From <= middle) ?? leg.Exits.FirstOrDefault();
    }

    private Finding DescribeOutcome(ClientRoute route, Leg? leg, List<Attempt> failures, Period period) => (failures[^1], leg) switch
    {
        ({ Outcome: null, Flow.EffectiveDecision: var decision }, _) =>
            new Finding(Cause.Policy, $"a policy dropped its packets ({decision?.Reason})", period, leg),
        ({ Outcome: { } outcome }, _) when TrafficOutcomes.IsFromSocket(outcome) => new SocketFindings(route, leg, failures, period).Describe(),
        (var last, null) => DescribeProxyFailure(route, last, period),
        ({ Outcome: TrafficOutcome.Refused } last, _) => DescribeRefused(route, leg, last, period),
        ({ Outcome: TrafficOutcome.Unreachable }, _) =>
            new Finding(Cause.Unreachable, $"a router or firewall reports {leg.Target} as unreachable (ICMP)", period, leg)
        {
            Remedy = ExitOf(leg, failures)?.Outcome is { } exit
                ? new Remedy($"Check the routes and firewalls on the way, beginning on {exit.Node.Name}:", $"ip route get {leg.Address}")
                : new Remedy("Look for a firewall inside the pod, such as a service mesh's."),
        },
        _ => DescribeUnanswered(route, leg, failures, period),
    };

    private static Finding DescribeProxyFailure(ClientRoute route, Attempt last, Period period)
    {
        var (service, node) = (route.Service!.Versions[^1].Service.Key, route.EntryNode ?? last.Node);
        if (last.Time < route.Service.Versions[0].Period.From)
            return new Finding(Cause.NoService, $"Service {service} was not known yet", period);
        if (ServiceAddressFindings.FormerAddress(route.Service, last, period) is { } former)
            return former;
        var isHinted = route.Service.Endpoints.Any(e =>
            e is { State: EndpointState.Ready, Hints: not null } && e.Address == last.Flow.Target.Address && e.Period.Contains(last.Time));
        var reason = last switch
        {
            { Flow.Service: not null } when isHinted =>
                $"the Service proxy on {node} sends it to {last.Flow.Target.Address}, an endpoint of {service} that is meant for other clients",
            { Flow: { Service: not null, HasEndpoint: true } } =>
                $"the Service proxy on {node} sends it to {last.Flow.Target.Address}, which is not a ready endpoint of {service}",
            { Outcome: TrafficOutcome.Unreachable } =>
                $"a firewall on {node} rejects it (ICMP), or the Service proxy there does not forward it, although {service} has ready endpoints",
            _ when node != last.Node && last.Flow.Service is null => $"the node port on {node} does not accept it, although {service} has ready endpoints",
            _ => $"the Service proxy on {node} does not forward it, although {service} has ready endpoints",
        };
        return new Finding(Cause.Proxy, reason, period)
        {
            Evidence = node == last.Node || last.Flow.Service is not null
                ? []
                : ["kube-proxy serves node ports only at its nodePortAddresses: in nftables mode, by default the primary address."],
            Remedy = new Remedy("Check the node's firewall, and that kube-proxy or Fabric's agent runs there and reaches the API server:",
                $"kubectl get pods -A --field-selector {DiagnosisText.ShellQuote($"spec.nodeName={node}")}"),
        };
    }

    private Finding DescribeRefused(ClientRoute route, Leg leg, Attempt last, Period period)
    {
        var (port, target) = (DiagnosisText.Port(route.Protocol, leg.Port), Workloads.FromPodName($"{leg.Target}"));
        var scans = leg.Target.Node is { } node && route.Protocol == PacketProtocol.Tcp ? evidence.GetValueOrDefault(node)?.Scans ?? [] : [];
        // A scan lists the pod's listening sockets. Skip scans that show the port open: they were taken after the fix.
        var scan = scans.LastOrDefault(s => s.Pod == leg.Address && (period with { To = last.Time }).Contains(s.At, s_maxScanAge)
            && !s.Listeners.Contains(new Listener(leg.Port, ListenerScope.All)));
        var remedy = leg.Target.Pod is { } pod
            ? new Remedy("Check the port, and that the server has started:", $"kubectl logs {DiagnosisText.KubectlArgs(pod)}")
            : new Remedy("Check the port, and that the server is running. A firewall that rejects connections looks the same.");
        // If the port has worked before, its server has stopped, and the Service is not at fault.
        var hasWorked = route.Attempts.Exists(p => p.Attempt.IsSuccess && p.Attempt.Flow.Port == leg.Port);
        var finding = new Finding(Cause.Refused, $"{target} refuses connections to {port}", period, leg)
        {
            Remedy = remedy, IsUnexplained = true, Changes = hasWorked ? [] : Finding.ChangesBefore(leg.Period.From, route.Service?.Changes ?? []),
        };
        if (!hasWorked && ServiceAddressFindings.HeadlessPort(route, finding) is { } headless)
            return headless;
        if (scan is null)
            return route.Protocol == PacketProtocol.Udp
                ? finding with { Cause = Cause.NoListener, Reason = $"nothing listens on {port} at {target}" }
                : finding;
        if (scan.Listeners.FirstOrDefault(listener => listener.Port == leg.Port) is { Port: > 0 } bound)
        {
            var binding = bound.Scope == ListenerScope.Loopback ? "only on localhost" : $"but not on its {leg.Address.Family} address";
            return finding with { Cause = Cause.NoListener, Reason = $"{target} listens on {port} {binding}", IsUnexplained = false,
                Remedy = new Remedy("Let the server listen on all addresses (::).") };
        }
        var openPorts = scan.Listeners.Where(listener => listener.Scope == ListenerScope.All).Select(listener => $"{listener.Port}").ToList();
        var portList = openPorts.Count == 0 ? "no TCP port" : DiagnosisText.List(openPorts);
        finding = finding with { Evidence = [$"At {DiagnosisText.Time(scan.At)}, {leg.Target} listened on {portList}."], OpenPorts = [.. openPorts] };
        if (ServiceAddressFindings.OtherWorkload(route, leg, finding) is { } selected)
            return selected with { Cause = Cause.NoListener, Reason = $"nothing listens on {port} in {target}" };
        return !hasWorked && openPorts.Count > 0 && !route.Frontends.IsEmpty ? WrongTargetPort(finding, route, openPorts)
            : finding with { Cause = Cause.NoListener, Reason = $"nothing listens on {port} in {target}" };
    }

    private static Finding WrongTargetPort(Finding finding, ClientRoute route, List<string> openPorts)
    {
        var service = route.Service!.Versions[^1].Service;
        var index = service.Ports.ToList().FindIndex(port => port.Protocol == (byte)route.Protocol && (port.Port == route.Port || port.NodePort == route.Port));
        var patch = $$"""[{"op": "replace", "path": "/spec/ports/{{index}}/targetPort", "value": {{openPorts[0]}}}]""";
        return finding with
        {
            Cause = Cause.WrongPort,
            IsUnexplained = false,
            Reason = $"Service {service.Key} forwards to port {finding.Leg!.Port}, where nothing listens",
            Remedy = index < 0 ? finding.Remedy : new Remedy($"If {openPorts[0]} is the right port:", ServiceFindings.PatchCommand(service.Key, patch)),
        };
    }

    private Finding DescribeUnanswered(ClientRoute route, Leg leg, List<Attempt> failures, Period period)
    {
        var (sender, pod) = (failures[^1].Node, leg.Target.Pod);
        var noAnswer = new Finding(Cause.NoAnswer, $"there is no answer from {leg.Target}", period, leg) { IsUnexplained = true };
        if (ExitOf(leg, failures)?.Outcome is { } exit)
        {
            return noAnswer with
            {
                Remedy = new Remedy($"Check the firewall of {exit.Node.Name}, those on the way, and the host itself. On the node, this shows how far the packets get:",
                    $"tcpdump -ni any host {leg.Address}"),
            };
        }
        // A team (a namespace-scoped user) can't see masqueraded attempts at another namespace's pod: they look like other clients'.
        var isHidden = source.Team?.Owns(pod) == false && leg.Packet.Source.Address != route.Source;
        if (leg.Target.Node is not { } node || isHidden || !nodesWithRecords.Contains(node) || source.EvidenceEndOf(node) < failures[^1].Time)
            return noAnswer with { Evidence = [$"The packets left {sender}. Whether they arrived is not known."] };
        var arrivals = leg.TargetAttempts.FindAll(arrival => new Period(failures[0].Time, failures[^1].Time).Contains(arrival.Time, Attempt.Tolerance));
        if (node == sender || arrivals.Exists(arrival => arrival.Outcome == TrafficOutcome.Unanswered))
        {
            return noAnswer with
            {
                Evidence = [$"{node} delivered the packets to the pod, which sent nothing back."],
                Remedy = new Remedy("Its server may hang with a full listen queue, or a firewall inside the pod drops the packets.",
                    pod is null ? null : $"kubectl describe pod {DiagnosisText.KubectlArgs(pod)}"),
            };
        }
        // A policy at the target denied it. Tracing misses that if the target's journal does not cover the time, but its flow records show it.
        if (arrivals.Find(arrival => arrival.Outcome is null) is { } denial)
            return DescribeOutcome(route, leg, [denial], period);
        if ((leg.Target.Period.To - failures[0].Time).Duration() < Attempt.Tolerance || (leg.Period.To - failures[0].Time).Duration() < Attempt.Tolerance)
            return new Finding(Cause.NoPod, $"it is sent to {leg.Target} while that is being removed", period, leg);
        var isAnswered = arrivals.Exists(a => !route.Attempts.Exists(p => p.Attempt.IsSuccess && (p.Attempt.Time - a.Time).Duration() < Attempt.Tolerance));
        return new Finding(Cause.BrokenPath, isAnswered
            ? $"the replies are lost on the way from {node} to {sender}"
            : $"its packets are lost on the way from {sender} to {node}", period, leg)
        {
            Evidence = [$"{sender} sent them, and {node} {(isAnswered ? "saw the pod answer" : "did not record them")}. Probes have not found a fault."],
            Remedy = new Remedy("Check the underlay and the nodes' firewalls:", "kubectl fabric check"),
        };
    }
}
