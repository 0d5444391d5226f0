using System.Collections.Concurrent;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Compares the nodes' clocks with that of the node that was asked. A diagnosis matches their evidence by time. Thread-safe.</summary>
internal sealed class NodeClocks
{
    private readonly ConcurrentDictionary<NodeName, (TimeSpan Least, TimeSpan Most)> _offsets = [];

    /// <param name="now">The time in the node's answer.</param>
    /// <param name="request">From the request to the answer, by this machine's clock.</param>
    public void Add(NodeName node, DateTimeOffset now, Period request)
    {
        (TimeSpan Least, TimeSpan Most) offset = (now - request.To, now - request.From);
        _offsets.AddOrUpdate(node, offset, (_, known) => known.Most - known.Least < offset.Most - offset.Least ? known : offset);
    }

    /// <summary>A warning for each node whose clock is certainly off by more than a diagnosis tolerates.</summary>
    public IEnumerable<EvidenceGap> Gaps(NodeName reference)
    {
        var isKnown = _offsets.TryGetValue(reference, out var own);
        foreach (var (node, offset) in _offsets.OrderBy(node => node.Key))
        {
            var (ahead, behind) = (offset.Least - own.Most, own.Least - offset.Most);
            var difference = ahead > behind ? ahead : behind;
            if (difference <= Attempt.Tolerance)
                continue;
            yield return EvidenceGap.Always($"its clock is {DiagnosisText.Duration(difference)} {(ahead > behind ? "ahead of" : "behind")} "
                + $"that of {(isKnown ? reference : "this machine")}, so its evidence may be missed or matched wrongly").On(node);
        }
    }
}
