using System.Collections.Immutable;
using Fabric.DomainNames;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf;

/// <summary>Reduces a node's flow records to requests. Each node does that itself, because most of its records repeat each other.</summary>
public static class RequestReader
{
    /// <param name="isOpen">Whether a flow has a connection now.</param>
    /// <param name="dns">The pods' current DNS answers; null without a running agent.</param>
    /// <exception cref="Actors.JournalException">The file is missing, damaged, or has a newer format.</exception>
    public static NodeRequests Read(
        string path, NodeName node, RequestQuery query, DateTimeOffset now, Func<TrafficFlow, bool> isOpen, DnsIndex? dns, CancellationToken cancellationToken)
    {
        var wanted = new TrafficQuery(query.Since, null, TrafficFilter.All)
        {
            Limit = TrafficQuery.MaxLimit, Where = flow => IsWanted(flow, query),
            WhereSums = (counts, outcomes) => !NeverSucceeded(counts, outcomes),
            WhereLoss = query.Namespaces is { } namespaces ? LossScope.Involving(namespaces) : null,
        };
        var traffic = TrafficReader.Read(path, node, wanted, cancellationToken);
        var (pods, start) = TrafficReader.ReadPods(path, query.Since);
        return Reduce(traffic, pods, start ?? now, query, isOpen, dns);
    }

    /// <param name="stored">The pods that the node has stored.</param>
    /// <param name="start">When the node's records begin.</param>
    public static NodeRequests Reduce(
        TrafficResult traffic, IReadOnlyCollection<RecordedPod> stored, DateTimeOffset start, RequestQuery query, Func<TrafficFlow, bool> isOpen, DnsIndex? dns)
    {
        var records = traffic.Records.Where(record => IsWanted(record.Flow, query) && !NeverSucceeded(record)).ToImmutableArray();
        var requests = records.GroupBy(record => WithoutDetails(record.Flow), (flow, same) => RequestOf(flow, [.. same], isOpen, dns))
            .GroupBy(WorkloadKeyOf, (_, same) => Merge([.. same]));
        var all = requests.OrderByDescending(request => request.Open).ThenByDescending(request => request.Last).ToList();
        ImmutableArray<RecordedRequest> kept = [.. all.Take(query.Limit)];
        var omitted = traffic.Omitted + all.Count - kept.Length;
        return new NodeRequests(traffic.Node, start < query.Since ? query.Since : start,
            PodsOf(kept, RecordedConnections.MergeRecordedPods(stored, records, traffic.Node)), kept, traffic.Losses, omitted);
    }

    /// <summary>Whether a controller generated the pod's name. Its siblings and successors then make and get the same connections.</summary>
    public static bool IsInterchangeable(TrafficEnd end) => end is { Pod: { } pod, Workload: { } workload } && pod != workload
        && !(pod.StartsWith($"{workload}-", StringComparison.Ordinal) && pod.Length - workload.Length <= "-9999".Length
            && !pod.AsSpan(workload.Length + 1).ContainsAnyExceptInRange('0', '9'));

    private static bool IsWanted(TrafficFlow flow, RequestQuery query)
    {
        var hasPod = flow.Source.Kind == TrafficEndKind.Pod || flow.Target.Kind == TrafficEndKind.Pod || flow.Network is not null;
        // No change keeps a node from its own pods, which the kubelet probes, or a pod from itself.
        var isUnaffected = flow.Service is null && (!hasPod || flow.IsPolicyExempt && flow.Target.Kind == TrafficEndKind.Pod);
        return flow is { Verdict: not TrafficVerdict.Denied, Lookup: null } && !isUnaffected && query.Includes(flow);
    }

    internal static bool NeverSucceeded(TrafficRecord record) => NeverSucceeded(record.Counts, record.Outcomes);

    private static bool NeverSucceeded(TrafficCounts counts, TrafficOutcomes outcomes) =>
        outcomes is { Established: null, FailedToConnect: > 0 } && outcomes.FailedToConnect >= counts.Connections;

    private static TrafficFlow WithoutDetails(TrafficFlow flow) =>
        flow with { Egress = null, Ingress = null, Target = flow.Target with { Domain = null, OtherDomains = null, Aliases = null } };

    private static RecordedRequest RequestOf(TrafficFlow flow, TrafficRecord[] records, Func<TrafficFlow, bool> isOpen, DnsIndex? dns)
    {
        var named = RecordedConnections.FlowsWithDomains(records, isOpen, dns);
        var last = records.Max(record => record.Last);
        var lastNamed = records.Where(record => record.Flow.Target.Domain is not null).Max(record => (DateTimeOffset?)record.Last);
        var hasLostName = lastNamed < last && dns?.Find(flow.Source, flow.RequestedAddress).Any() != true;
        return new RecordedRequest(flow, records.Min(record => record.First), last, isOpen(flow),
            NullIfEmpty(named.SelectMany(each => each.Target.Domains)), NullIfEmpty(named.SelectMany(each => each.Target.QueriedNames)),
            records.Max(WasAnswered), hasLostName ? lastNamed : null);
    }

    private static bool? WasAnswered(TrafficRecord record) =>
        record.Outcomes switch { { Established: not null } => true, { Refused: not null } => false, _ => null };

    private static ImmutableArray<string>? NullIfEmpty(IEnumerable<string> names) =>
        names.Distinct().ToImmutableArray() is { IsEmpty: false } distinct ? distinct : null;

    private static (TrafficFlow, string) WorkloadKeyOf(RecordedRequest request)
    {
        var flow = request.Flow;
        return (flow with { Source = WorkloadOf(flow.Source), Target = WorkloadOf(flow.Target) }, string.Join(',', request.Domains ?? []));

        // The node stays in the key only where it is the same for all: on the client's side, and for a pod's own node.
        TrafficEnd WorkloadOf(TrafficEnd end) => !IsInterchangeable(end) ? end : end with
        {
            Pod = null, Created = null, Address = end.Address.IsV6 ? IpAddress.V6(0) : IpAddress.V4(0),
            Node = flow.Source.Node == flow.Target.Node ? end.Node : null,
        };
    }

    private static RecordedRequest Merge(RecordedRequest[] same)
    {
        var latest = same.MaxBy(request => (request.Open, request.Last))!;
        // A team sees only pods that are younger than its namespace, and must get the request if any of them made it.
        var source = latest.Flow.Source with { Created = same.Max(request => request.Flow.Source.Created) };
        var target = latest.Flow.Target with { Created = same.Max(request => request.Flow.Target.Created) };
        return latest with
        {
            Flow = latest.Flow with { Source = source, Target = target }, First = same.Min(request => request.First), Last = same.Max(request => request.Last),
            Answered = same.Max(request => request.Answered), NamedUntil = same.Max(request => request.NamedUntil),
        };
    }

    /// <summary>The pods that the requests name, and the latest pod of each workload, for requests that other nodes have kept.</summary>
    private static ImmutableArray<RecordedPod> PodsOf(ImmutableArray<RecordedRequest> requests, ImmutableArray<RecordedPod> pods)
    {
        // If this node can't name the pods of others, they can't name its own either, which must then be found by their addresses.
        if (requests.Any(request => request.Flow.Source.IsUnnamed || request.Flow.Target.IsUnnamed))
            return pods;
        var named = requests.SelectMany(request => new[] { request.Flow.Source, request.Flow.Target }).Where(end => end.Kind == TrafficEndKind.Pod)
            .Select(end => (end.Namespace, end.Pod)).ToHashSet();
        var namespaces = named.Select(end => end.Namespace).ToHashSet();
        var latest = pods.Where(pod => namespaces.Contains(pod.Namespace))
            .GroupBy(pod => (pod.Namespace, Workloads.NameOf(pod.Name, pod.Labels)), (_, same) => same.MaxBy(pod => pod.Last)!);
        return [.. pods.Where(pod => named.Contains((pod.Namespace, pod.Name))).Union(latest)];
    }
}
