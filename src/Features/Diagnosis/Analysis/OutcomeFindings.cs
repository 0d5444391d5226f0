using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>
/// Assigns each failed attempt to a finding. Failures that no rule or node fault explains are classified by where their packets were last seen.
/// </summary>
/// <param name="recording">The nodes whose flow records were read.</param>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class OutcomeFindings(EvidenceSource source, IReadOnlyDictionary<NodeName, NodeEvidence> evidence, IReadOnlySet<NodeName> recording)
{
    /// <summary>The maximum gap between the failures of one incident. After this time without a failure, the incident has ended.</summary>
    public static TimeSpan MaxPause { get; } = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan s_scanAge = TimeSpan.FromMinutes(1);

    public void AddTo(Route route)
    {
        var unexplained = new List<(Attempt Attempt, Leg? Leg)>();
        var denied = route.Legs.SelectMany(leg => leg.Arrivals.Where(arrival => arrival.Outcome is null), (leg, arrival) => (Attempt: arrival, Leg: (Leg?)leg));
        foreach (var (attempt, leg) in route.Attempts.Where(p => !p.Attempt.IsSuccess).Concat(denied).OrderBy(p => p.Attempt.Time))
        {
            // A packet that is lost in transit never reaches the target's policies.
            if ((route.Findings.Find(f => f.Cause is Cause.NodeDown or Cause.BrokenPath && leg is not null && f.Explains(attempt, leg, default))
                ?? route.Findings.Find(f => f.Explains(attempt, leg, default))
                ?? route.Findings.Find(f => !f.IsMomentary && f.Explains(attempt, leg, Attempt.Skew))) is { } finding)
                finding.Failures = finding.Failures.Add(attempt);
            else if (attempt.Count > 0 || attempt.Outcome is not null)
                unexplained.Add((attempt, leg));
        }
        var episodes = unexplained.GroupBy(p => (p.Leg, p.Attempt.Outcome), p => p.Attempt)
            .SelectMany(same => Episodes(same).SelectMany(episode => SplitAtLastSuccess(route, same.Key.Leg, episode)),
                (same, failures) => (same.Key.Leg, failures));
        route.Findings.AddRange(episodes.Select(e => Describe(route, e.Leg, e.failures, PeriodOf(route, e.Leg, e.failures)) with { Failures = [.. e.failures] })
            .ToList());
    }

    public static IEnumerable<List<Attempt>> Episodes(IEnumerable<Attempt> failures)
    {
        var episode = new List<Attempt>();
        foreach (var failure in failures)
        {
            if (episode is [.., var last] && failure.Time - last.Time > MaxPause)
            {
                yield return episode;
                episode = [];
            }
            episode.Add(failure);
        }
        yield return episode;
    }

    /// <summary>Separates a continuous outage from the sporadic losses before it.</summary>
    private static List<Attempt>[] SplitAtLastSuccess(Route route, Leg? leg, List<Attempt> failures)
    {
        var success = LastSuccessBefore(route, leg, failures[^1]);
        return success > failures[0].Time + Attempt.Skew && failures[^1].Time - success > 2 * Attempt.Skew
            ? [failures.FindAll(failure => failure.Time < success), failures.FindAll(failure => failure.Time >= success)]
            : [failures];
    }

    private static DateTimeOffset? LastSuccessBefore(Route route, Leg? leg, Attempt failure) =>
        route.Attempts.FindLast(p => (leg is null || p.Leg == leg) && p.Attempt.IsSuccess && p.Attempt.Time <= failure.Time).Attempt?.Time;

    /// <summary>The start of a failure. If attempts were already failing, this is the last success or the end of the previous cause.</summary>
    private static DateTimeOffset StartOf(Route route, Leg? leg, Attempt first) => first.Previous is not { } previous ? first.Time
        : route.Findings.Where(other => other.Concerns(leg) && other.Period.To <= first.Time).Select(other => other.Period.To)
            .Append(previous).Append(LastSuccessBefore(route, leg, first) ?? previous).Max();

    /// <summary>The period of a failure, which ends at the next attempt with a different outcome, or when the target is removed.</summary>
    private Period PeriodOf(Route route, Leg? leg, List<Attempt> failures)
    {
        var last = failures[^1];
        var next = route.Attempts.Find(p => (leg is null || p.Leg == leg) && p.Attempt.Time > last.Time && p.Attempt.Outcome != last.Outcome).Attempt;
        // Only a minute's first and last successes have timestamps, and the last does not show when connections recovered.
        var resumed = next is { IsSuccess: true, Previous: not null } ? last.Time.AddSeconds(1) : next?.Time;
        var end = new[] { next?.Time, resumed, (leg?.Period ?? route.Client.Period).To }.Min()!.Value;
        // The rules must allow the connection by now: otherwise a rule finding would already explain the denial.
        var isOver = (end < source.End ? end : source.End) - last.Time > MaxPause || end < last.Time || last.Outcome is null && leg?.IsFollowed == true;
        // A proxy follows new endpoints with a delay, which must not count as an outage until the client tries again.
        var isProxyDelay = leg is null && route.Legs.Exists(own => (failures[0].Time - own.Period.From).Duration() < Attempt.Skew
            && (last.Time - own.Period.From).Duration() < Attempt.Skew);
        return new Period(StartOf(route, leg, failures[0]), isOver || isProxyDelay && next is null ? last.Time : end);
    }

    private Finding Describe(Route route, Leg? leg, List<Attempt> failures, Period period)
    {
        var finding = DescribeOutcome(route, leg, failures, period);
        if (leg is null || ExitOf(leg, failures) is not { } exit || finding.Cause == Cause.Policy)
            return finding;
        finding = finding with { Evidence = [$"The rules allow it, and the packets were {exit.Outcome}.", .. finding.Evidence] };
        // A firewall may admit only the former source address.
        return leg.Exits.IndexOf(exit) is > 0 and var index && (period.From - exit.From).Duration() < 2 * Attempt.Skew
            ? finding with { Origin = exit.Origin, Evidence = finding.Evidence.Insert(1, $"Before that, they were {leg.Exits[index - 1].Outcome}.") }
            : finding;
    }

    /// <summary>How packets left the pod network midway through the failures. The first and last failures may overlap with a change.</summary>
    private static Exit? ExitOf(Leg leg, List<Attempt> failures)
    {
        var middle = failures[0].Time + (failures[^1].Time - failures[0].Time) / 2;
        return leg.Exits.FindLast(exit => exit.From <= middle) ?? leg.Exits.FirstOrDefault();
    }

    private Finding DescribeOutcome(Route route, Leg? leg, List<Attempt> failures, Period period) => (failures[^1], leg) switch
    {
        ({ Outcome: null, Flow.Decisive: var decision }, _) => new Finding(Cause.Policy, $"a policy dropped its packets ({decision?.Reason})", period, leg),
        (var last, null) => Unforwarded(route, last, period),
        ({ Outcome: TrafficOutcome.Refused } last, _) => Refused(route, leg, last, period),
        ({ Outcome: TrafficOutcome.Unreachable }, _) =>
            new Finding(Cause.Unreachable, $"a router or firewall reports {leg.Target} as unreachable (ICMP)", period, leg)
        {
            Remedy = ExitOf(leg, failures)?.Outcome is { } exit
                ? new Remedy($"Check the routes and firewalls on the way, beginning on {exit.Node.Name}:", $"ip route get {leg.Address}")
                : new Remedy("Look for a firewall inside the pod, such as a service mesh's."),
        },
        _ => Unanswered(route, leg, failures, period),
    };

    private static Finding Unforwarded(Route route, Attempt last, Period period)
    {
        var (service, node) = (route.Service!.Versions[^1].Service.Key, route.Entry ?? last.Node);
        if (last.Time < route.Service.Versions[0].Period.From)
            return new Finding(Cause.NoService, $"Service {service} was not known yet", period);
        var reason = last switch
        {
            { Flow: { Service: not null, HasEndpoint: true } } =>
                $"the Service proxy on {node} sends it to {last.Flow.Target.Address}, which is not a ready endpoint of {service}",
            { Outcome: TrafficOutcome.Unreachable } =>
                $"a firewall on {node} rejects it (ICMP), or the Service proxy there does not forward it, although {service} has ready endpoints",
            _ when node != last.Node => $"the node port on {node} does not accept it, although {service} has ready endpoints",
            _ => $"the Service proxy on {node} does not forward it, although {service} has ready endpoints",
        };
        return new Finding(Cause.Proxy, reason, period)
        {
            Evidence = node == last.Node
                ? []
                : ["kube-proxy serves node ports only at its nodePortAddresses: in nftables mode, by default the primary address."],
            Remedy = new Remedy("Check the node's firewall, and that kube-proxy or Fabric's agent runs there and reaches the API server:",
                $"kubectl get pods -A --field-selector {Wording.Quote($"spec.nodeName={node}")}"),
        };
    }

    private Finding Refused(Route route, Leg leg, Attempt last, Period period)
    {
        var (port, target) = (Wording.Port(route.Protocol, leg.Port), Workloads.OfPodName($"{leg.Target}"));
        var scans = leg.Target.Node is { } node && route.Protocol == PacketProtocol.Tcp ? evidence.GetValueOrDefault(node)?.Scans ?? [] : [];
        // A scan after the repair finds the port open.
        var scan = scans.LastOrDefault(s => s.Pod == leg.Address && (period with { To = last.Time }).Contains(s.At, s_scanAge)
            && !s.Listeners.Contains(new Listener(leg.Port, ListenerScope.All)));
        var logs = leg.Target.Pod is { } pod ? new Remedy("Check the port, and that the server has started:", $"kubectl logs {Wording.Object(pod)}")
            : new Remedy("Check the port, and that the server is running. A firewall that rejects connections looks the same.");
        // If the port has worked before, its server has stopped, and the Service is not at fault.
        var hasWorked = route.Attempts.Exists(p => p.Attempt.IsSuccess && p.Attempt.Flow.Port == leg.Port);
        var finding = new Finding(Cause.Refused, $"{target} refuses connections to {port}", period, leg)
        {
            Remedy = logs, Changes = hasWorked ? [] : Finding.ChangesAt(leg.Period.From, route.Service?.Changes ?? []),
        };
        if (scan is null)
            return route.Protocol == PacketProtocol.Udp
                ? finding with { Cause = Cause.NoListener, Reason = $"nothing listens on {port} at {target}" }
                : finding;
        if (scan.Listeners.FirstOrDefault(listener => listener.Port == leg.Port) is { Port: > 0 } bound)
        {
            var where = bound.Scope == ListenerScope.Loopback ? "only on localhost" : $"but not on its {leg.Address.Family} address";
            return finding with { Cause = Cause.NoListener, Reason = $"{target} listens on {port} {where}",
                Remedy = new Remedy("Let the server listen on all addresses (::).") };
        }
        var open = scan.Listeners.Where(listener => listener.Scope == ListenerScope.All).Select(listener => $"{listener.Port}").ToList();
        finding =
            finding with { Evidence = [$"At {Wording.Time(scan.At)}, {leg.Target} listened on {(open.Count == 0 ? "no TCP port" : Wording.List(open))}."] };
        return !hasWorked && open.Count > 0 && !route.Frontends.IsEmpty ? WrongTargetPort(finding, route, open)
            : finding with { Cause = Cause.NoListener, Reason = $"nothing listens on {port} in {target}" };
    }

    private static Finding WrongTargetPort(Finding finding, Route route, List<string> open)
    {
        var service = route.Service!.Versions[^1].Service;
        var index = service.Ports.ToList().FindIndex(port => port.Protocol == (byte)route.Protocol && (port.Port == route.Port || port.NodePort == route.Port));
        var patch = $$"""[{"op": "replace", "path": "/spec/ports/{{index}}/targetPort", "value": {{open[0]}}}]""";
        return finding with
        {
            Cause = Cause.WrongPort,
            Reason = $"Service {service.Key} forwards to port {finding.Leg!.Port}, where nothing listens",
            Remedy = index < 0 ? finding.Remedy : new Remedy($"If {open[0]} is the right port:", ServiceFindings.Patch(service.Key, patch)),
        };
    }

    private Finding Unanswered(Route route, Leg leg, List<Attempt> failures, Period period)
    {
        var (first, pod) = (failures[^1].Node, leg.Target.Pod);
        var silent = new Finding(Cause.NoAnswer, $"there is no answer from {leg.Target}", period, leg);
        if (ExitOf(leg, failures)?.Outcome is { } exit)
        {
            return silent with
            {
                Remedy = new Remedy($"Check the firewall of {exit.Node.Name}, those on the way, and the host itself. On the node, this shows how far the packets get:",
                    $"tcpdump -ni any host {leg.Address}"),
            };
        }
        // A team (a namespace-scoped user) can't see masqueraded attempts at another namespace's pod: they look like other clients'.
        var isHidden = source.Team?.Owns(pod) == false && leg.Packet.Source.Address != route.Source;
        if (leg.Target.Node is not { } node || isHidden || !recording.Contains(node) || source.EndOf(node) < failures[^1].Time)
            return silent with { Evidence = [$"The packets left {first}. Whether they arrived is not known."] };
        var arrivals = leg.Arrivals.FindAll(arrival => new Period(failures[0].Time, failures[^1].Time).Contains(arrival.Time, Attempt.Skew));
        if (node == first || arrivals.Exists(arrival => arrival.Outcome == TrafficOutcome.Unanswered))
        {
            return silent with
            {
                Evidence = [$"{node} delivered the packets to the pod, which sent nothing back."],
                Remedy = new Remedy("Its server may hang with a full listen queue, or a firewall inside the pod drops the packets.",
                    pod is null ? null : $"kubectl describe pod {Wording.Object(pod)}"),
            };
        }
        // The target's journal may lack that time, so that only its flow records have the denial.
        if (arrivals.Find(arrival => arrival.Outcome is null) is { } denial)
            return DescribeOutcome(route, leg, [denial], period);
        var isAnswered = arrivals.Exists(a => !route.Attempts.Exists(p => p.Attempt.IsSuccess && (p.Attempt.Time - a.Time).Duration() < Attempt.Skew));
        return new Finding(Cause.BrokenPath, isAnswered
            ? $"the replies are lost on the way from {node} to {first}"
            : $"its packets are lost on the way from {first} to {node}", period, leg)
        {
            Evidence = [$"{first} sent them, and {node} {(isAnswered ? "saw the pod answer" : "did not record them")}. Probes have not found a fault."],
            Remedy = new Remedy("Check the underlay and the nodes' firewalls:", "kubectl fabric check"),
        };
    }
}
