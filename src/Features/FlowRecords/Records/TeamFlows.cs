using Fabric.CommandLine;
using Fabric.Policy;

namespace Fabric.FlowRecords;

/// <summary>Builds the flow records that a team (a namespace-scoped user) sees. It copies only permitted fields, so a new field stays hidden.</summary>
public sealed class TeamFlows(TeamScope team)
{
    /// <summary>How long after a pod's deletion conntrack may still report the end of its connections.</summary>
    private static readonly TimeSpan s_maxEndDelay = TimeSpan.FromMinutes(5);

    /// <summary>The reason shown for a denial in another namespace. It reveals no details of that namespace's policies.</summary>
    /// <param name="ns">Null if it is not known.</param>
    public static string DenialReason(string? ns) => $"a policy in {(ns is null ? "the peer's namespace" : $"namespace {ns}")} denies it";

    /// <summary>Whether the flow is from or to the team's pods or Services. A failed DNS lookup is visible only to its client's team.</summary>
    public bool Includes(TrafficFlow flow) =>
        IsInTeamNamespace(flow.Source) || flow.Lookup is null && (IsInTeamNamespace(flow.Target) || IsToTeamService(flow));

    /// <summary>Whether the team may see the record. Records of an earlier, deleted namespace with the same name are excluded.</summary>
    public bool Includes(TrafficRecord record) => Includes(record.Flow) && record.First >= team.Since
        && (record.Counts.Connections > 0 || record.HasFailed || record.Last - team.Since > s_maxEndDelay);

    /// <returns>One record for each flow, oldest first.</returns>
    public IEnumerable<TrafficRecord> Restrict(IEnumerable<TrafficRecord> records) => records.Where(Includes)
        .Select(r => new TrafficRecord(r.First, r.Last, r.Node, r.Event, Restrict(r.Flow), r.Counts) { Outcomes = r.Outcomes, Tcp = r.Tcp })
        .GroupBy(record => record.Flow, (_, group) => group.Aggregate((sum, next) => sum.Plus(next))).OrderBy(record => record.Last);

    public TrafficFlow Restrict(TrafficFlow flow)
    {
        // A target's domain names come from the client's DNS queries, so only the client's team may see them.
        var isClient = IsInTeamNamespace(flow.Source);
        return new TrafficFlow(
            Restrict(flow.Source), isClient ? Restrict(flow.Target).WithDomainsOf(flow.Target) : Restrict(flow.Target), flow.Protocol, flow.Port)
        {
            Network = flow.Network,
            Service = Restrict(flow.Service),
            Lookup = isClient ? flow.Lookup : null,
            TranslatedSource = flow.TranslatedSource,
            OutboundSource = isClient ? flow.OutboundSource : null,
            Egress = Restrict(flow.Egress, flow.Source),
            Ingress = Restrict(flow.Ingress, flow.Target),
        };
    }

    private bool IsInTeamNamespace(TrafficEnd end) => end.Namespace == team.Namespace && !IsOfEarlierNamespace(end);

    /// <summary>A pod that was deleted by force may outlast its namespace, on a node that is cut off.</summary>
    private bool IsOfEarlierNamespace(TrafficEnd end) => end.Namespace == team.Namespace && end.Created < team.Since;

    private bool IsToTeamService(TrafficFlow flow) => team.Owns(flow.Service?.Name) && !IsOfEarlierNamespace(flow.Source) && !IsOfEarlierNamespace(flow.Target);

    private TrafficEnd Restrict(TrafficEnd end)
    {
        var visible = new TrafficEnd(end.Address, end.Kind, end.Node) { Namespace = end.Namespace };
        if (IsInTeamNamespace(end))
            return visible with { Pod = end.Pod, Workload = end.Workload, Labels = end.Labels, Created = end.Created };
        var workload = end.Pod is null ? null : Workloads.FromPodName(end.Pod);
        return visible with { Pod = workload, Workload = workload };
    }

    private TrafficService? Restrict(TrafficService? service)
    {
        if (team.Owns(service?.Name))
            return service;
        return service?.Address is { } address ? new TrafficService(null, address, service.Port) : null;
    }

    private TrafficDecision? Restrict(TrafficDecision? decision, TrafficEnd pod)
    {
        if (IsInTeamNamespace(pod))
            return decision;
        return decision?.Verdict == TrafficVerdict.Denied ? new TrafficDecision(TrafficVerdict.Denied, DenialReason(pod.Namespace)) : null;
    }
}
