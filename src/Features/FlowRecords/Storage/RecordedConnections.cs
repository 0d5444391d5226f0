using System.Collections.Immutable;
using Fabric.DomainNames;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.FlowRecords;

/// <summary>A node's flow records of the last day as its policies saw them: the connections that passed, by addresses and port.</summary>
public static class RecordedConnections
{
    /// <param name="isOpen">Whether a flow has a connection now.</param>
    /// <param name="podFilter">Selects the pods whose connections are wanted; null for all.</param>
    /// <param name="dns">Null without a running agent.</param>
    /// <exception cref="Actors.JournalException">The file is missing, damaged, or has a newer format.</exception>
    public static ConnectionsResult Read(string path, NodeName node, DateTimeOffset now, Func<TrafficFlow, bool> isOpen, Func<RecordedPod, bool>? podFilter,
        DnsIndex? dns, int limit, CancellationToken cancellationToken)
    {
        var since = now - ConnectionsResult.Period;
        var traffic = TrafficReader.Read(path, node, new TrafficQuery(since, null, TrafficFilter.All) { Limit = TrafficQuery.MaxLimit }, cancellationToken);
        var (stored, start) = TrafficReader.ReadPods(path, since);
        var pods = MergeRecordedPods(stored, traffic.Records, node);
        var podIps = podFilter is null ? null : pods.Where(podFilter).SelectMany(p => p.Addresses.Concat(p.Attachments.Values.SelectMany(a => a))).ToHashSet();
        var connections = (
            from record in traffic.Records
            where record.Flow is { Verdict: not TrafficVerdict.Denied, Lookup: null }
            from connection in EvaluatedTuples(record.Flow)
            where podIps is null || podIps.Contains(connection.Source) || podIps.Contains(connection.Target)
            group record by (record.Flow.Network, Connection: connection) into rows
            let key = rows.Key.Connection
            let named = FlowsWithDomains([.. rows], isOpen, dns)
            select new RecordedConnection(rows.Key.Network, key.Source, key.Target, key.Protocol, key.Port,
                rows.Min(r => r.First), rows.Max(r => r.Last), rows.Any(r => isOpen(r.Flow)))
            {
                Domains = named.Length > 0 ? [.. named.SelectMany(flow => flow.Target.Domains).Distinct()] : null,
                QueriedNames = named.SelectMany(flow => flow.Target.QueriedNames).Distinct().ToImmutableArray() is { Length: > 1 } names ? names : null,
                ResolvedAddress = named.Select(flow => flow.Service?.Address).FirstOrDefault(address => address is not null),
            } into seen
            orderby seen.Open descending, seen.Last descending
            select seen).ToList();
        return new ConnectionsResult(now, node, start < since ? since : start ?? now, Fault: null, traffic.Omitted + Math.Max(0, connections.Count - limit),
            pods, [.. connections.Take(limit)]);
    }

    /// <summary>A pod's key in the file. A later pod may have the same name, so the addresses are part of the key.</summary>
    public static string KeyOf(RecordedPod pod) => $"{pod.Namespace}/{pod.Name} {string.Join(',', pod.Addresses)}";

    /// <summary>The flows that supply a connection's domain names.</summary>
    /// <remarks>Only the DNS answers of the address's current pod keep an open connection allowed. The records may also include earlier pods.</remarks>
    public static TrafficFlow[] FlowsWithDomains(TrafficRecord[] records, Func<TrafficFlow, bool> isOpen, DnsIndex? dns)
    {
        var newest = records.MaxBy(record => record.Last)!.Flow;
        var flows = records.Select(record => record.Flow).Where(flow => $"{flow.Source}" == $"{newest.Source}").ToArray();
        var live = flows.Select(flow => WithLiveNames(flow, dns)).OfType<TrafficFlow>().ToArray();
        return live.Length > 0 && isOpen(newest) ? live : [.. flows.Where(flow => flow.Target.Domain is not null), .. live];
    }

    private static TrafficFlow? WithLiveNames(TrafficFlow flow, DnsIndex? dns) =>
        flow.Network is null && dns?.Find(flow.Source, flow.RequestedAddress).Where(answer => answer.Key.IsTrusted).ToArray() is [var first, .. var others]
            ? flow.WithDomainNames(first, others)
            : null;

    private static IEnumerable<ConnectionTuple> EvaluatedTuples(TrafficFlow flow)
    {
        var (source, target) = (flow.Source, flow.Target);
        if (source.Kind != TrafficEndKind.Pod && target.Kind != TrafficEndKind.Pod && flow.Network is null)
            yield break;
        // The unspecified address stands for many external ones.
        if (source.Address.Bits == 0 && flow.TranslatedSource is null || target.Address.Bits == 0 || flow.IsPolicyExempt)
            yield break;
        if (flow.TranslatedSource is not { } translated || target.Kind != TrafficEndKind.Pod)
        {
            yield return new ConnectionTuple(source.Address, target.Address, flow.Protocol, flow.Port);
            yield break;
        }
        yield return new ConnectionTuple(translated, target.Address, flow.Protocol, flow.Port);
        if (source.Kind == TrafficEndKind.Pod && flow.Service is { Address: { } service } frontend)
            yield return new ConnectionTuple(source.Address, service, flow.Protocol, frontend.Port);
    }

    /// <summary>Combines the stored pods with those that the records name.</summary>
    /// <remarks>A pod is stored once its labels are known, which may be after its first connection. The files of earlier versions have no pods.</remarks>
    public static ImmutableArray<RecordedPod> MergeRecordedPods(IReadOnlyCollection<RecordedPod> stored, ImmutableArray<TrafficRecord> records, NodeName node)
    {
        var ends = (
            from record in records
            from end in new[] { record.Flow.Source, record.Flow.Target }
            where end.Node == node && end.Pod is not null && record.Flow.Network is null
            select (End: end, Record: record)).ToLookup(seen => (seen.End.Namespace, seen.End.Pod, seen.End.Address));
        var storedKeys = stored.SelectMany(pod => pod.Addresses.Select(address => ((string?)pod.Namespace, (string?)pod.Name, address))).ToHashSet();
        return
        [
            .. stored.Select(pod => pod with
            {
                First = pod.Addresses.SelectMany(address => ends[(pod.Namespace, pod.Name, address)]).Select(seen => seen.Record.First).Append(pod.First).Min(),
            }),
            .. from rows in ends
               where !storedKeys.Contains(rows.Key)
               let end = rows.MaxBy(seen => seen.Record.Last).End
               select new RecordedPod(end.Namespace!, end.Pod!, Workloads.ParseSelector(end.Labels), [end.Address],
                   ImmutableSortedDictionary<string, ImmutableArray<IpAddress>>.Empty, [], rows.Min(seen => seen.Record.First),
                       rows.Max(seen => seen.Record.Last)),
        ];
    }
}
