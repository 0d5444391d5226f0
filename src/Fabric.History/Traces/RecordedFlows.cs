using System.Collections.Immutable;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.History;

/// <summary>A bridge's journalled flows, arranged in tables for tracing. A flow's id is the hash of its text.</summary>
/// <remarks>
/// Immutable, with structural sharing. Two flows may briefly have the same table, priority and match. The switch then has the one sent last, and the other is
/// restored when that flow is removed.
/// </remarks>
public sealed class RecordedFlows
{
    private readonly ImmutableDictionary<FlowKey, ImmutableList<(long Id, Flow Flow)>> _flowsByKey;

    private RecordedFlows(FlowTables tables, ImmutableDictionary<FlowKey, ImmutableList<(long Id, Flow Flow)>> entries) =>
        (Tables, _flowsByKey) = (tables, entries);

    public static RecordedFlows Empty { get; } =
        new(FlowTables.Empty, ImmutableDictionary<FlowKey, ImmutableList<(long Id, Flow Flow)>>.Empty);

    public FlowTables Tables { get; }

    public RecordedFlows Add(long id, Flow flow)
    {
        var entries = _flowsByKey.GetValueOrDefault(flow.Key, []);
        return entries.Exists(h => h.Id == id)
            ? this
            : new RecordedFlows(Tables.Add(flow), _flowsByKey.SetItem(flow.Key, entries.Add((id, flow))));
    }

    public RecordedFlows Remove(long id, Flow flow)
    {
        if (!_flowsByKey.TryGetValue(flow.Key, out var entries) || entries.FindIndex(h => h.Id == id) is not (>= 0 and var index))
            return this;
        var remaining = entries.RemoveAt(index);
        return remaining.IsEmpty
            ? new RecordedFlows(Tables.Remove(flow.Key), _flowsByKey.Remove(flow.Key))
            : new RecordedFlows(Tables.Add(remaining[^1].Flow), _flowsByKey.SetItem(flow.Key, remaining));
    }
}
