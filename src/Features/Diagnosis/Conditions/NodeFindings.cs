using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Finds the faults of the nodes and paths that a route crossed, and checks them against its attempts.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class NodeFindings(EvidenceSource source, IReadOnlyDictionary<NodeName, NodeEvidence> evidence)
{
    /// <summary>How long after the first failed attempt a probe may find the fault.</summary>
    private static readonly TimeSpan s_detectionTime = TimeSpan.FromSeconds(40);

    public void AddTo(ClientRoute route)
    {
        foreach (var leg in route.Legs)
        {
            foreach (var (period, nodes) in leg.Paths)
            {
                var nodeFindings = nodes.SelectMany(node => FaultsOf(node).Where(fault => fault.Peer is null), DescribeNodeFault).ToList();
                // Probes also fail while Open vSwitch is down or conntrack is full, so ignore the path faults that lie within such a node fault.
                var pathFindings = nodes.Zip(nodes.Skip(1)).SelectMany(hop => FindPathFaults(hop.First, hop.Second, route.Source.IsV6, leg))
                    .Where(path => !nodeFindings.Exists(fault =>
                        fault.Period.Contains(path.Period.From, s_detectionTime / 2) && fault.Period.Contains(path.Period.To, s_detectionTime / 2)));
                foreach (var finding in nodeFindings.Concat(pathFindings).Concat(nodes is [var onlyNode] ? FindOutages(onlyNode) : []))
                {
                    if (AlignWithAttempts(finding with { Leg = leg }, route) is { } aligned && aligned.Period.Overlaps(period))
                        route.Findings.Add(aligned with { Period = aligned.Period.Intersect(period) });
                }
            }
        }
    }

    private static Finding DescribeNodeFault(NodeName node, NodeFault fault) => fault.Kind == FaultKind.Conntrack
        ? Create(Cause.ConntrackFull, node, $"the conntrack table of {node} is full", fault, new Remedy($"Raise the limit on {node}:", fault.Command))
        : Create(Cause.SwitchDown, node, $"Open vSwitch is down on {node}", fault, new Remedy("Restart Open vSwitch. If it runs in a pod, see its status:",
            $"kubectl get pods -n fabric-system --field-selector {DiagnosisText.ShellQuote($"spec.nodeName={node}")}"));

    private static Finding Create(Cause cause, object subject, string reason, NodeFault fault, Remedy remedy) => new(cause, subject, reason, fault.Period)
    {
        Symptom = cause == Cause.Mtu ? Symptom.LargeLost : fault.Peer is null ? Symptom.None : Symptom.PathLost,
        Evidence = [$"{fault.Detail}."],
        Remedy = remedy,
    };

    /// <summary>Extends a fault's period from the first attempt that it affected to the next successful one.</summary>
    /// <returns>Null if attempts show that packets passed despite the fault.</returns>
    private static Finding? AlignWithAttempts(Finding finding, ClientRoute route)
    {
        var (period, leg) = (finding.Period, finding.Leg!);
        if (finding.Cause == Cause.Mtu)
            return finding;
        var attempts = route.Attempts.Where(p => p.Leg == leg).Select(p => p.Attempt).ToList();
        var passed = attempts.Where(a => a.Outcome is TrafficOutcome.Established or TrafficOutcome.Refused).Select(a => a.Time).ToList();
        var lost = attempts.Where(a => a.Outcome is TrafficOutcome.Unanswered or TrafficOutcome.Unreachable).ToList();
        var lastPassed = passed.LastOrDefault(time => time <= period.From);
        if (finding.Cause != Cause.SwitchDown && lost.Find(a => a.Time >= lastPassed && a.Time < period.From && period.From - a.Time < s_detectionTime
            && !route.Findings.Exists(other => other.Explains(a, leg, default))) is { } first)
            period = period with { From = first.Time };
        if (finding.IsPartial)
            return finding with { Period = period };
        var lastLost = lost.FindLast(a => period.Contains(a.Time))?.Time;
        // Discard the fault if real packets arrived during it: a firewall may drop only the probes.
        if (lastLost is null ? passed.Exists(IsInside) : leg.TargetAttempts.Exists(a => a.Outcome == TrafficOutcome.Unanswered && IsInside(a.Time)))
            return null;
        return finding with { Period = period with { To = passed.Where(time => time > lastLost).Append(period.To).Min() } };

        bool IsInside(DateTimeOffset time) => period.Contains(time, -Attempt.Tolerance);
    }

    private ImmutableArray<NodeFault> FaultsOf(NodeName node) => evidence.GetValueOrDefault(node)?.Faults ?? [];

    private IEnumerable<Finding> FindPathFaults(NodeName from, NodeName to, bool isV6, Leg leg)
    {
        var faults = ProbeFaults(from, to).ToList();
        faults.AddRange(ProbeFaults(to, from).Where(reverse => !faults.Exists(forward => forward.Period.Overlaps(reverse.Period))).ToList());
        var pair = DiagnosisText.List(new[] { from, to }.Order().Select(node => node.Value));
        var check = "kubectl fabric check";
        return faults.Select(fault => fault.Kind switch
        {
            FaultKind.Mtu => Create(Cause.Mtu, pair, $"large packets are lost between {pair}, because the path's MTU is too small", fault,
                new Remedy("Raise the MTU of the network between the nodes, or lower the agents' option mtu to the largest packet size that is delivered.")),
            FaultKind.Overlay => Create(Cause.BrokenPath, (pair, fault.Kind), $"pods' packets don't pass between {pair}", fault,
                new Remedy("Check that the tunnel's packets pass between the two nodes. This tests the ports:", check)),
            _ => FindNodeDown(to, fault) ?? FindNodeDown(from, fault)
                ?? Create(Cause.BrokenPath, (pair, fault.Kind), $"no packets pass the underlay between {pair}", fault,
                    new Remedy("Check the links, routes and firewalls between the two nodes:", check)),
        }).Concat(faults.Count == 0 ? FindOutages(from).Concat(FindOutages(to)) : []);

        // Packets to a node's own address don't take the tunnel.
        IEnumerable<NodeFault> ProbeFaults(NodeName observer, NodeName peer) => FaultsOf(observer).Where(fault => fault.Peer == peer
            && (fault.Kind == FaultKind.Underlay
                || fault.Kind is FaultKind.Overlay or FaultKind.Mtu && fault.IsV6 == isV6 && source.OwnerOf(leg.Address)?.HasAddress(leg.Address) != true));
    }

    /// <summary>The faults of an unresponsive node, as observed by other nodes.</summary>
    private IEnumerable<Finding> FindOutages(NodeName node) => evidence.Values.SelectMany(other => other.Faults)
        .Where(fault => fault.Peer == node && fault.Kind == FaultKind.Underlay && (!evidence.ContainsKey(node) || source.EvidenceEndOf(node) < fault.Period.To))
        .Select(fault => FindNodeDown(node, fault)).OfType<Finding>();

    /// <summary>
    /// Reports a node as down only if its path is broken too. An unreachable member alone is not a failure, because pods work without their agent.
    /// </summary>
    /// <returns>Null if the rest of the cluster still reached the node.</returns>
    private Finding? FindNodeDown(NodeName node, NodeFault path)
    {
        var member = evidence.Values.SelectMany(other => other.Faults)
            .FirstOrDefault(fault => fault.Kind == FaultKind.Member && fault.Peer == node && fault.Period.Overlaps(path.Period));
        if (member is null)
            return null;
        var down = Create(Cause.NodeDown, node, $"node {node} is unreachable or down", path,
            new Remedy("Bring the node back, or move its pods to other nodes:", $"kubectl describe node {DiagnosisText.ShellQuote(node.Value)}"));
        return down with { Evidence = down.Evidence.Add($"The cluster marked it as unreachable at {DiagnosisText.Time(member.From)}: {member.Detail}.") };
    }
}
