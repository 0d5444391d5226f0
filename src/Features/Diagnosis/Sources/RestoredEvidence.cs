using System.Collections.Immutable;
using Fabric.CommandLine.Sources;

namespace Fabric.Diagnosis;

/// <summary>Merges an archived node's evidence for <c>fabric why</c> across reinstallations and gaps.</summary>
/// <param name="node">Its files, restored from the archive: one journal for each unbroken period of its history.</param>
/// <param name="leftAt">
/// When the node last left the cluster; null if it has not. Its journal just stops, so the pods and faults that are still open in it are ended at this time.
/// </param>
/// <param name="isDeleted">Whether the node has not rejoined.</param>
internal sealed class RestoredEvidence(RestoredNode node, DateTimeOffset? leftAt, bool isDeleted)
{
    public async Task<T> ReadAsync<T>(EvidenceRoute<T> route, EvidenceQuery query, CancellationToken cancellationToken)
    {
        var result = await route.ReadAsync(node.Journal, query, cancellationToken);
        // Only pods, faults and DNS answers are merged. The flow records of all periods are in one file beside the newest journal, and the earlier
        // history of a Service can be read from other nodes.
        if (result is not (PodList or NodeEvidence or ResolvedName))
            return result;
        // The queried time range may end before the node rejoined.
        if (leftAt is not null && (isDeleted || leftAt >= node.Periods[^1].To) && !(leftAt > query.Until))
            result = CloseOpenPeriods(result, leftAt.Value);
        for (var i = node.Periods.Length - 2; i >= 0; i--)
        {
            var (period, next) = (node.Periods[i], node.Periods[i + 1].From);
            var end = leftAt > period.From && leftAt < next ? leftAt.Value : next;
            result = Merge(CloseOpenPeriods(await route.ReadAsync(period.Journal, query, cancellationToken), end), result, next);
        }

        return result;
    }

    private static T CloseOpenPeriods<T>(T result, DateTimeOffset end)
    {
        return result switch
        {
            PodList list => (T)(object)new PodList(ClosePods(list.Pods), ClosePods(list.HostPods ?? [])),
            NodeEvidence evidence => (T)(object)(evidence with
            {
                Pods = ClosePods(evidence.Pods), Faults = [.. evidence.Faults.Select(fault => fault with { To = fault.To ?? end })],
            }),
            _ => result,
        };

        ImmutableArray<ConnectionEnd> ClosePods(ImmutableArray<ConnectionEnd> pods) =>
            [.. pods.Select(pod => pod.Period.IsOpen ? pod with { Period = pod.Period with { To = end } } : pod)];
    }

    /// <param name="start">The start of the later journal.</param>
    private static T Merge<T>(T earlier, T later, DateTimeOffset start) => (earlier, later) switch
    {
        (PodList first, PodList second) =>
            (T)(object)new PodList(MergePods(first.Pods, second.Pods, start), MergePods(first.HostPods ?? [], second.HostPods ?? [], start)),
        (ResolvedName first, ResolvedName second) => (T)(object)new ResolvedName([.. first.Answers, .. second.Answers]),
        (NodeEvidence first, NodeEvidence second) => (T)(object)new NodeEvidence(MergePods(first.Pods, second.Pods, start), second.LabeledPods,
            [.. first.Faults, .. second.Faults], [.. first.Changes, .. second.Changes], [.. first.Scans, .. second.Scans])
        {
            PodStates = [.. first.PodStates, .. second.PodStates], Errors = [.. first.Errors, .. second.Errors],
            Routes = [.. first.Routes, .. second.Routes], Gaps = first.Gaps, HostChanges = [.. first.HostChanges, .. second.HostChanges],
            PathLosses = [.. first.PathLosses, .. second.PathLosses], FirewallDrops = [.. first.FirewallDrops, .. second.FirewallDrops],
            BridgeDrops = [.. first.BridgeDrops, .. second.BridgeDrops], RefusedPods = [.. first.RefusedPods, .. second.RefusedPods],
        },
        _ => later,
    };

    /// <summary>Merges two journals' pods. A pod that appears in both also existed during the gap between them.</summary>
    private static ImmutableArray<ConnectionEnd> MergePods(ImmutableArray<ConnectionEnd> earlier, ImmutableArray<ConnectionEnd> later, DateTimeOffset start)
    {
        var pods = earlier.ToList();
        foreach (var pod in later)
        {
            var index = pods.FindIndex(old => old.Period.To == start && old.Pod == pod.Pod && old.Addresses.SequenceEqual(pod.Addresses));
            if (index >= 0)
                pods[index] = pod with { Period = pod.Period with { From = pods[index].Period.From } };
            else
                pods.Add(pod with { Period = pod.Period.Intersect(Period.Since(start)) });
        }

        return [.. pods];
    }
}
