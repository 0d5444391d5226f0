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
    public static string DenialIn(string? ns) => $"a policy in {(ns is null ? "the peer's namespace" : $"namespace {ns}")} denies it";

    /// <summary>Whether the flow is from or to the team's pods or Services. A failed DNS lookup is visible only to its client's team.</summary>
    public bool Includes(TrafficFlow flow) => IsOwn(flow.Source) || flow.Lookup is null && (IsOwn(flow.Target) || team.Owns(flow.Service?.Name));

    /// <summary>The same, except for the records of an earlier namespace with the team's name.</summary>
    public bool Includes(TrafficRecord record) => Includes(record.Flow) && record.First >= team.Since
        && (record.Counts.Connections > 0 || record.HasFailed || record.Last - team.Since > s_maxEndDelay);

    /// <returns>One record for each flow, oldest first.</returns>
    public IEnumerable<TrafficRecord> Of(IEnumerable<TrafficRecord> records) => records.Where(Includes)
        .Select(r => new TrafficRecord(r.First, r.Last, r.Node, r.Event, Of(r.Flow), r.Counts) { Outcomes = r.Outcomes })
        .GroupBy(record => record.Flow, (_, same) => same.Aggregate((sum, next) => sum.Plus(next))).OrderBy(record => record.Last);

    public TrafficFlow Of(TrafficFlow flow)
    {
        // A target's domain names come from the client's DNS queries, so only the client's team may see them.
        var isClient = IsOwn(flow.Source);
        return new TrafficFlow(Of(flow.Source), isClient ? Of(flow.Target).WithDomainsOf(flow.Target) : Of(flow.Target), flow.Protocol, flow.Port)
        {
            Network = flow.Network,
            Service = Of(flow.Service),
            Lookup = isClient ? flow.Lookup : null,
            TranslatedSource = flow.TranslatedSource,
            OutboundSource = isClient ? flow.OutboundSource : null,
            Egress = Of(flow.Egress, flow.Source),
            Ingress = Of(flow.Ingress, flow.Target),
        };
    }

    private bool IsOwn(TrafficEnd end) => end.Namespace == team.Namespace;

    private TrafficEnd Of(TrafficEnd end)
    {
        var known = new TrafficEnd(end.Address, end.Kind, end.Node) { Namespace = end.Namespace };
        if (IsOwn(end))
            return known with { Pod = end.Pod, Workload = end.Workload, Labels = end.Labels };
        var workload = end.Pod is null ? null : Workloads.OfPodName(end.Pod);
        return known with { Pod = workload, Workload = workload };
    }

    private TrafficService? Of(TrafficService? service)
    {
        if (team.Owns(service?.Name))
            return service;
        return service?.Address is { } address ? new TrafficService(null, address, service.Port) : null;
    }

    private TrafficDecision? Of(TrafficDecision? decision, TrafficEnd pod)
    {
        if (IsOwn(pod))
            return decision;
        return decision?.Verdict == TrafficVerdict.Denied ? new TrafficDecision(TrafficVerdict.Denied, DenialIn(pod.Namespace)) : null;
    }
}
