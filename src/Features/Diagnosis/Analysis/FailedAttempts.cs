using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>
/// Assigns each failed attempt to the condition of a rule, a Service or a node that accounts for it. The others are described by where their packets were
/// last seen, and left to the hypotheses. An attempt with a null outcome was denied by a policy.
/// </summary>
/// <param name="nodesWithRecords">The nodes whose flow records were read.</param>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class FailedAttempts(Facts facts, IReadOnlySet<NodeName> nodesWithRecords)
{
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
        var periods = new FailurePeriods(route, facts.Source.EndTime);
        var bursts = from kind in unexplained.GroupBy(p => (p.Leg, KindOf(p.Attempt)), p => p.Attempt)
                     from burst in Attempt.SplitAtGaps(kind).SelectMany(SplitByOutcome)
                     from failures in periods.SplitAtLastSuccess(kind.Key.Leg, burst)
                     select Describe(route, kind.Key.Leg, failures, periods.PeriodOf(kind.Key.Leg, failures)) with
                     {
                         Failures = [.. failures], IsIntermittent = periods.IsPartial(kind.Key.Leg, failures),
                         IsFoundNow = failures.TrueForAll(failure => failure.IsProbe),
                     };
        route.Findings.AddRange(bursts.ToList());
    }

    /// <summary>Routers and kernels limit their ICMP errors, so one fault leaves some attempts rejected, and others unanswered.</summary>
    private static TrafficOutcome? KindOf(Attempt attempt) =>
        attempt is { Outcome: TrafficOutcome.Unreachable } or { Outcome: TrafficOutcome.Refused, Protocol: PacketProtocol.Udp }
            ? TrafficOutcome.Unanswered : attempt.Outcome;

    /// <summary>Outcomes that follow each other, and don't alternate, are separate failures.</summary>
    private static IEnumerable<List<Attempt>> SplitByOutcome(List<Attempt> burst)
    {
        var runs = burst.GroupBy(attempt => attempt.Outcome).Select(run => run.ToList()).ToList();
        var alternate = runs.Zip(runs.Skip(1)).Any(pair => pair.Second[0].Time - pair.First[^1].Time < Attempt.Tolerance
            && (pair.Second[0].Time <= pair.First[^1].Time || runs.Min(run => run[^1].Time - run[0].Time) < 2 * Attempt.Tolerance));
        return alternate ? [burst] : runs;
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

    private Finding DescribeOutcome(ClientRoute route, Leg? leg, List<Attempt> failures, Period period) =>
        (failures.FindLast(failure => failure.Outcome != TrafficOutcome.Unanswered) ?? failures[^1], leg) switch
    {
        ({ Outcome: null, Flow.EffectiveDecision: var decision }, _) =>
            new Finding(Cause.Policy, (decision?.Policy, decision?.Rule), $"a policy dropped its packets ({decision?.Reason})", period, leg),
        ({ Outcome: { } outcome }, _) when TrafficOutcomes.IsFromSocket(outcome) => new SocketFailures(route, leg, failures).Describe(period),
        (var last, null) => DescribeProxyFailure(route, last, period),
        ({ Outcome: TrafficOutcome.Refused } last, _) => Refusals.Describe(facts, route, leg, last, period),
        ({ Outcome: TrafficOutcome.Unreachable }, _) =>
            new Finding(Cause.Unreachable, $"{leg.Target}", $"an ICMP error reports {leg.Target} as unreachable", period, leg)
        {
            Symptom = Symptom.Rejected,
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
            return new Finding(Cause.NoService, service, $"Service {service} was not known yet", period);
        if (new ServiceFindings(route.Service).FormerAddress(last, period) is { } former)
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
                $"it is rejected (ICMP) before the Service proxy on {node} has chosen an endpoint, although {service} has ready ones",
            _ when node != last.Node && last.Flow.Service is null => $"the node port on {node} does not accept it, although {service} has ready endpoints",
            _ => $"the Service proxy on {node} does not forward it, although {service} has ready endpoints",
        };
        var chosen = last.Flow is { Service: not null, HasEndpoint: true } ? last.Flow.Target.Address : (IpAddress?)null;
        return new Finding(Cause.Proxy, (service, node, chosen), reason, period)
        {
            Symptom = Symptom.Untranslated,
            Evidence = node == last.Node || last.Flow.Service is not null
                ? []
                : ["kube-proxy serves node ports only at its nodePortAddresses: in nftables mode, by default the primary address."],
            Remedy = new Remedy("Check the node's firewall, and that kube-proxy or Fabric's agent runs there and reaches the API server:",
                $"kubectl get pods -A --field-selector {DiagnosisText.ShellQuote($"spec.nodeName={node}")}"),
        };
    }

    private Finding DescribeUnanswered(ClientRoute route, Leg leg, List<Attempt> failures, Period period)
    {
        var (sender, pod) = (failures[^1].Node, leg.Target.Pod);
        var noAnswer = new Finding(Cause.NoAnswer, $"{leg.Target}", $"there is no answer from {leg.Target}", period, leg) { Symptom = Symptom.Unanswered };
        if (ExitOf(leg, failures)?.Outcome is { } exit)
        {
            return noAnswer with
            {
                Remedy = new Remedy($"On {exit.Node.Name}, this shows how far the packets get:", $"tcpdump -ni any host {leg.Address}"),
            };
        }
        // A team (a namespace-scoped user) can't see masqueraded attempts at another namespace's pod: they look like other clients'.
        var isHidden = facts.Source.Team?.Owns(pod) == false && leg.Packet.Source.Address != route.Source;
        if (leg.Target.Node is not { } node || isHidden || !nodesWithRecords.Contains(node) || facts.Source.EvidenceEndOf(node) < failures[^1].Time)
            return noAnswer with { Evidence = [$"The packets left {sender}. Whether they arrived is not known."] };
        // No node records a probe, so only the client's own attempts show how far the packets get.
        if (failures.TrueForAll(failure => failure.IsProbe))
            return noAnswer;
        var arrivals = leg.TargetAttempts.FindAll(arrival => new Period(failures[0].Time, failures[^1].Time).Contains(arrival.Time, Attempt.Tolerance));
        if (node == sender || arrivals.Exists(arrival => arrival.Outcome == TrafficOutcome.Unanswered))
        {
            return noAnswer with
            {
                Evidence = [$"{node} delivered the packets{(pod is null ? "" : " to the pod")}, and nothing came back."],
                Remedy = pod is null ? null : new Remedy("See the server's state:", $"kubectl describe pod {DiagnosisText.KubectlArgs(pod)}"),
            };
        }
        // A policy at the target denied it. Tracing misses that if the target's journal does not cover the time, but its flow records show it.
        if (arrivals.Find(arrival => arrival.Outcome is null) is { } denial)
            return DescribeOutcome(route, leg, [denial], period);
        if ((leg.Target.Period.To - failures[0].Time).Duration() < Attempt.Tolerance || (leg.Period.To - failures[0].Time).Duration() < Attempt.Tolerance)
            return new Finding(Cause.NoPod, (leg.Target.Pod, leg.Address, leg.Port), $"it is sent to {leg.Target} while that is being removed", period, leg);
        // Records are sums by the minute, so they don't show whether one attempt among successful ones arrived.
        if (Attempt.CountDistinct(failures) < 3 && leg.TargetAttempts.Exists(a =>
            a.IsSuccess && (a.Time - failures[^1].Time).Duration() < TimeSpan.FromMinutes(1))
            && route.Attempts.Exists(p => p.Leg == leg && p.Attempt.IsSuccess && p.Attempt.Time > failures[0].Time))
            return noAnswer with { Evidence = [$"The packets left {sender}. Whether they arrived is not known."] };
        var isAnswered = arrivals.Exists(a => !route.Attempts.Exists(p => p.Attempt.IsSuccess && (p.Attempt.Time - a.Time).Duration() < Attempt.Tolerance));
        return new Finding(Cause.BrokenPath, (sender, node, isAnswered), isAnswered
            ? $"the replies are lost on the way from {node} to {sender}"
            : $"its packets are lost on the way from {sender} to {node}", period, leg)
        {
            Symptom = Symptom.PathLost,
            Evidence = [$"{sender} sent them, and {node} {(isAnswered ? "saw the pod answer" : "did not record them")}. Probes have not found a fault."],
            Remedy = new Remedy("Check the underlay and the nodes' firewalls:", "kubectl fabric check"),
        };
    }
}
