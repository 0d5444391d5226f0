using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Explains observed failures with the status of the server's Pod: it was terminating, had restarted, or was not ready.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class PodFindings(IReadOnlyDictionary<NodeName, NodeEvidence> evidence)
{
    private const int MaxEndpoints = 3;

    /// <summary>How long after a container's end its client may first notice it. The kubelet's times are rounded down to seconds.</summary>
    private static readonly TimeSpan s_noticeTime = TimeSpan.FromSeconds(15);

    /// <summary>The nodes of the endpoints that left a Service without any, whose Pods' status may say why.</summary>
    public static IEnumerable<NodeName> NodesOfEndpoints(ClientRoute route, EvidenceSource source) =>
        route.Findings.Where(finding => finding.Cause == Cause.NoEndpoint).TakeLast(MaxEndpoints).SelectMany(finding => UnreadyDuring(route, finding))
            .Select(endpoint => source.OwnerOf(endpoint.Address)?.Name).OfType<NodeName>();

    public void Refine(ClientRoute route)
    {
        for (var i = 0; i < route.Findings.Count; i++)
        {
            var finding = route.Findings[i];
            if (finding.Cause == Cause.NoEndpoint)
                route.Findings[i] = WithEndpoints(route, finding);
            else if (finding is { Failures.IsEmpty: false, Leg: { } leg } && IsAboutServer(finding) && StatesOf(leg.Target, leg.Port) is [_, ..] states)
                route.Findings[i] = Terminating(finding, states) ?? Ended(finding, states) ?? Unready(finding, states) ?? finding;
        }
    }

    /// <summary>The recorded states of an end's Pod, oldest first. On a node's own network, that is the Pod which declares the port.</summary>
    public List<PodRecord> StatesOf(ConnectionEnd end, ushort port)
    {
        var states = end.Node is { } node ? evidence.GetValueOrDefault(node)?.PodStates ?? [] : [];
        var key = end.Pod ?? end.HostPod ?? states.LastOrDefault(pod => pod.HostNetwork?.Ports.Split(',').Contains($"{port}") == true)?.Key;
        return [.. states.Where(pod => pod.Key == key && pod.At - end.Period.To < s_noticeTime)];
    }

    private static bool IsAboutServer(Finding finding) => finding.IsUnexplained && finding.Cause != Cause.InsidePod || finding.Cause == Cause.Reset;

    private static IEnumerable<EndpointPeriod> UnreadyDuring(ClientRoute route, Finding finding) =>
        (route.Service?.Endpoints ?? []).Where(endpoint => endpoint.Address.IsV6 == route.Source.IsV6).Where(endpoint => endpoint.State == EndpointState.Unready
            ? endpoint.Period.Overlaps(finding.Period) : endpoint.Period.To == finding.Period.From)
        .Reverse().DistinctBy(endpoint => endpoint.Address).Take(MaxEndpoints);

    private static PodRecord? StateAt(List<PodRecord> states, DateTimeOffset time) => states.FindLast(state => state.At <= time);

    /// <summary>The states that a pod had in a period or just before it. An earlier one, such as not being ready at its start, says nothing about it.</summary>
    private static IEnumerable<PodRecord> StatesDuring(List<PodRecord> states, Period period) =>
        states.Where((state, i) => state.At < period.To && !(period.From - states.ElementAtOrDefault(i + 1)?.At > Attempt.Tolerance));

    private static Finding? Terminating(Finding finding, List<PodRecord> states)
    {
        var first = finding.Failures[0];
        // A StatefulSet's next pod has the same name, so only the latest run of terminating states counts.
        var began = states.Where(state => state.At <= first.Time + Attempt.Tolerance).Reverse()
            .SkipWhile(state => !state.IsTerminating && first.Time - state.At < Attempt.Tolerance).TakeWhile(state => state.IsTerminating).LastOrDefault();
        if (began is null)
            return null;
        var workload = Workloads.FromPodName(began.Key);
        var isAtOnce = first.Time - began.At < Attempt.Tolerance;
        // The kubelet can stop the server before the agent hears of the deletion.
        var order = first.Time < began.At ? $"The first failure was at {DiagnosisText.Time(first.Time)}, and the node learned at "
                + $"{DiagnosisText.Time(began.At)} that {began.Key} was terminating."
            : $"{began.Key} began terminating at {DiagnosisText.Time(began.At)}, and the first failure was at {DiagnosisText.Time(first.Time)}.";
        return finding with
        {
            Reason = first.IsAfterHandshake ? $"its connections break when a pod of {workload} terminates"
                : $"it connects to a pod of {workload} that is terminating",
            IsUnexplained = false,
            Evidence = [order],
            LikelyCause = isAtOnce
                ? "The server stops at SIGTERM, before its clients and proxies have dropped its address. A preStop hook that sleeps avoids that."
                : "The client keeps using the pod until it is killed. The server should close its connections gracefully after SIGTERM.",
            Remedy = null,
        };
    }

    private static Finding? Ended(Finding finding, List<PodRecord> states)
    {
        var (first, last) = (finding.Failures[0].Time, finding.Failures[^1].Time);
        var ended = states.FindLast(state => state.LastExit is { } exit && first - exit.At < s_noticeTime && exit.At - last < Attempt.Tolerance)
            ?? (StateAt(states, last) is { Problem: not null, LastExit: not null } waiting ? waiting : null);
        if (ended is not { LastExit: { } end })
            return null;
        var withExit = finding with { Evidence = finding.Evidence.Add($"{ended.Key}: {Describe(ended)}.") };
        // A container that ended long after the failure began did not cause it. Its liveness probe may have failed for the same reason.
        if (ended.Problem is null && !states.Exists(state => (state.LastExit?.At - first)?.Duration() < s_noticeTime))
            return withExit;
        var isOutOfMemory = end.Reason == ContainerExit.OutOfMemory;
        return withExit with
        {
            Reason = $"the container {end.Container} of {Workloads.FromPodName(ended.Key)} "
                + (isOutOfMemory ? "was killed for lack of memory (OOMKilled)" : $"exited with code {end.Code}")
                + $", and connections {(finding.Failures[0].IsAfterHandshake ? "broke" : "fail until it listens again")}",
            IsUnexplained = false,
            LikelyCause = CauseOf(end),
            Remedy = PreviousLog(ended),
        };
    }

    private static Finding? Unready(Finding finding, List<PodRecord> states)
    {
        var middle = finding.Failures[0].Time + (finding.Failures[^1].Time - finding.Failures[0].Time) / 2;
        if (StateAt(states, middle) is { IsUnready: true } unready)
            return finding with { Evidence = finding.Evidence.Add($"At that time, {unready.Key} was {Describe(unready)}.") };
        var pod = finding.Leg!.Target;
        if (!pod.Period.IsOpen && finding.Failures[^1].Time > pod.Period.To)
        {
            return finding with
            {
                IsUnexplained = false,
                Evidence = finding.Evidence.Add($"{pod} was removed from {pod.Node} at {DiagnosisText.Time(pod.Period.To)}."),
                LikelyCause = "The client keeps a connection to a pod that is gone, and has no timeout or keepalive that would notice it.",
            };
        }
        var isStarting = finding.Cause is Cause.Refused or Cause.NoListener && finding.Failures[0].Time - pod.Period.From < 2 * s_noticeTime;
        return isStarting && !finding.Period.IsOpen
            ? finding with { LikelyCause = "The pod got connections before its server had started. A readiness probe prevents that." }
            : null;
    }

    private static string Describe(PodRecord pod)
    {
        string?[] facts =
        [
            pod.IsTerminating ? "terminating" : pod.IsUnready ? "not ready" : null,
            pod.Problem,
            pod.Restarts > 0 ? $"restarted {DiagnosisText.Count(pod.Restarts, "time")}" : null,
            pod.LastExit is { } exit ? $"its container {exit.Container} ended at {DiagnosisText.Time(exit.At)} ({exit.Reason}, code {exit.Code})" : null,
        ];
        return string.Join("; ", facts.OfType<string>());
    }

    private Finding WithEndpoints(ClientRoute route, Finding finding)
    {
        var owners = (from endpoint in UnreadyDuring(route, finding)
                      from pod in evidence.Values.SelectMany(node => node.Pods)
                          .Where(pod => pod.Addresses.Contains(endpoint.Address) && pod.Period.Overlaps(endpoint.Period)).TakeLast(1)
                      let state = StatesDuring(StatesOf(pod, 0), finding.Period).LastOrDefault(state => Describe(state).Length > 0)
                      select (endpoint.Address, Pod: pod, State: state)).DistinctBy(owner => owner.Pod.Pod).ToList();
        var ended = owners.Select(owner => owner.State).FirstOrDefault(state => state is { IsTerminating: false, LastExit: { } exit }
            && (state.Problem is not null || finding.Period.Contains(exit.At, s_noticeTime)));
        return finding with
        {
            Evidence = finding.Evidence.AddRange(owners.Select(o => $"{o.Address} belongs to {o.Pod}{(o.State is { } state ? $": {Describe(state)}" : "")}.")),
            LikelyCause = ended?.LastExit is { } end ? CauseOf(end) : null,
            Remedy = ended is null ? finding.Remedy : PreviousLog(ended),
        };
    }

    private static string? CauseOf(ContainerExit exit) => exit.Reason == ContainerExit.OutOfMemory ? "The container needs more memory than its limit."
        : exit.Code is 137 or 143 ? "The kubelet stopped the container, as it does when a liveness probe fails."
        : null;

    private static Remedy PreviousLog(PodRecord pod) => new("See why it ended:",
        $"kubectl logs --previous {DiagnosisText.KubectlArgs(pod.Key)} -c {DiagnosisText.ShellQuote(pod.LastExit!.Container)}");
}
