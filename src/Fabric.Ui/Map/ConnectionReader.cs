using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Ui.Traffic;

namespace Fabric.Ui.Map;

/// <summary>The recorded connections with their pods' names, not yet evaluated against policies. Thread-safe.</summary>
internal sealed class ConnectionReader(TrafficSource traffic)
{
    /// <summary>The connections of the last day.</summary>
    public async Task<ImmutableArray<MapConnection>> ReadLastDayAsync(CancellationToken cancellationToken)
    {
        var day = await traffic.ReadRangeAsync(null, TimeSpan.FromDays(1), TrafficFilter.All, cancellationToken);
        return await Task.Run(() => Aggregate(day.Records), cancellationToken);
    }

    /// <param name="at">Null for the newest records.</param>
    /// <returns>Null if no node keeps flow records.</returns>
    public async Task<ImmutableArray<MapConnection>?> ReadHourBeforeAsync(DateTimeOffset? at, CancellationToken cancellationToken) =>
        await traffic.ReadLastHourAsync(at, cancellationToken) is { RespondingNodes: > 0 } hour
            ? await Task.Run(() => Aggregate(hour.Records), cancellationToken)
            : null;

    private static ImmutableArray<MapConnection> Aggregate(ImmutableArray<TrafficRecord> records) =>
    [
        .. from record in records
           let flow = record.Flow
           // An earlier release exempted a pod's own node, so such a connection counts only if the node has evaluated it.
           let isToOwnNode = flow.Target.Kind == TrafficEndKind.Node && flow.Target.Node == flow.Source.Node
           where !flow.IsPolicyExempt && !(isToOwnNode && flow.Egress is null)
           let connection = new ConnectionTuple(flow.TranslatedSource ?? flow.Source.Address, flow.Target.Address, flow.Protocol, flow.Port)
           group record by (Source: NameOf(flow.Source), Target: NameOf(flow.Target), connection, flow.Network) into matches
           select new MapConnection(matches.Key.Source, matches.Key.Target, matches.Key.connection, matches.Key.Network,
               matches.Min(r => r.First), matches.Max(r => r.Last), null)
           {
               Domains = [.. matches.SelectMany(r => r.Flow.Target.Domains).Distinct()],
               HasRecordedDenial = matches.Any(r => r.Flow.Verdict == TrafficVerdict.Denied),
           },
    ];

    private static string NameOf(TrafficEnd end) => end.Pod is null ? $"{end.Address}" : $"{end}";
}
