using System.Collections.Immutable;
using Fabric.Policy;

namespace Fabric.FlowRecords;

/// <summary>The sum of the flow records between two groups, such as two workloads.</summary>
/// <param name="Service">Null for direct connections.</param>
/// <param name="Denied">How many of the connections were denied.</param>
public sealed record TrafficSummary(
    string Source, string Target, string? Service, ImmutableArray<string> Ports, TrafficCounts Counts, long Denied, long Audited)
{
    /// <param name="groupOf">Names the group of an end.</param>
    /// <returns>The top talkers first: by bytes, then by connections.</returns>
    public static ImmutableArray<TrafficSummary> Of(IEnumerable<TrafficRecord> records, Func<TrafficEnd, string> groupOf) =>
    [
        .. from record in records
           group record by (Source: groupOf(record.Flow.Source), Target: groupOf(record.Flow.Target), Service: record.Flow.Service?.ToString()) into rows
           let counts = rows.Aggregate(default(TrafficCounts), (sum, r) => sum.PlusConcurrent(r.Counts))
           orderby counts.TotalBytes descending, counts.Connections descending, rows.Key.Source, rows.Key.Target
           select new TrafficSummary(rows.Key.Source, rows.Key.Target, rows.Key.Service,
               [.. rows.OrderBy(r => r.Flow.Port).Select(r => r.Flow.PortName).Distinct()], counts,
               Count(rows, TrafficVerdict.Denied), Count(rows, TrafficVerdict.Audit)),
    ];

    // A connection that was open when the verdict changed is not new, but must still be counted.
    private static long Count(IEnumerable<TrafficRecord> records, TrafficVerdict verdict) =>
        records.Where(r => r.Flow.Verdict == verdict).Sum(r => Math.Max(1, r.Counts.Connections));
}
