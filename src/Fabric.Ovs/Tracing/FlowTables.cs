using System.Collections.Immutable;
using Fabric.Ovs.OpenFlow;
using Table = System.Collections.Immutable.ImmutableSortedDictionary<
    Fabric.Ovs.Tracing.FlowTables.Shape,
    System.Collections.Immutable.ImmutableDictionary<Fabric.Ovs.OpenFlow.Match, Fabric.Ovs.OpenFlow.Flow>>;

namespace Fabric.Ovs.Tracing;

/// <summary>
/// The flows of a bridge, arranged for looking packets up. Immutable: adding or removing a flow gives new tables that share nearly
/// all of the old ones, so a history of thousands of changes can be walked and kept.
/// </summary>
/// <remarks>
/// Flows of one table with the same priority and the same mask form a subtable. At most one of its flows matches a packet, and it is found by the
/// packet's values. If two flows of equal priority match, OpenFlow leaves the winner undefined, as Open vSwitch does for two conjunctions. Here
/// that depends on the flows alone, not on the order in which they were added.
/// </remarks>
public sealed class FlowTables
{
    private readonly ImmutableDictionary<byte, Table> _tables;

    private FlowTables(ImmutableDictionary<byte, Table> tables, int count)
    {
        _tables = tables;
        Count = count;
    }

    /// <summary>No flow.</summary>
    public static FlowTables Empty { get; } = new(ImmutableDictionary<byte, Table>.Empty, 0);

    /// <summary>The number of flows.</summary>
    public int Count { get; }

    /// <summary>Every flow, in no order.</summary>
    public IEnumerable<Flow> All => _tables.Values.SelectMany(table => table.Values).SelectMany(subtable => subtable.Values);

    /// <summary>Tables with these flows; of several with an equal key the last one stays.</summary>
    public static FlowTables Of(IEnumerable<Flow> flows)
    {
        ArgumentNullException.ThrowIfNull(flows);
        return flows.Aggregate(Empty, (tables, flow) => tables.Add(flow));
    }

    /// <summary>Adds a flow, replacing one with the same key.</summary>
    public FlowTables Add(Flow flow)
    {
        ArgumentNullException.ThrowIfNull(flow);
        var shape = Shape.Of(flow.Key);
        var table = _tables.GetValueOrDefault(flow.Table, Table.Empty);
        var subtable = table.GetValueOrDefault(shape, ImmutableDictionary<Match, Flow>.Empty);
        var count = subtable.ContainsKey(flow.Match) ? Count : Count + 1;
        return new FlowTables(_tables.SetItem(flow.Table, table.SetItem(shape, subtable.SetItem(flow.Match, flow))), count);
    }

    /// <summary>Removes the flow with this key, if there is one.</summary>
    public FlowTables Remove(FlowKey key)
    {
        if (Find(key) is null) return this;
        var shape = Shape.Of(key);
        var subtable = _tables[key.Table][shape].Remove(key.Match);
        var table = subtable.IsEmpty ? _tables[key.Table].Remove(shape) : _tables[key.Table].SetItem(shape, subtable);
        return new FlowTables(_tables.SetItem(key.Table, table), Count - 1);
    }

    /// <summary>The flow with this key, or null.</summary>
    public Flow? Find(FlowKey key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return _tables.TryGetValue(key.Table, out var table) && table.TryGetValue(Shape.Of(key), out var subtable)
            ? subtable.GetValueOrDefault(key.Match)
            : null;
    }

    /// <summary>
    /// The flow that a packet matches in a table, or null. If the packet satisfies a conjunction, that is the flow for its conj_id.
    /// </summary>
    public Flow? Find(byte table, Packet packet)
    {
        ArgumentNullException.ThrowIfNull(packet);
        return _tables.TryGetValue(table, out var shapes) ? Search(shapes, packet, conjunctive: true) : null;
    }

    private static Flow? Search(Table shapes, Packet packet, bool conjunctive)
    {
        var clauses = new List<Flow>();
        foreach (var (shape, flows) in shapes)
        {
            if (clauses.Count > 0 && clauses[0].Priority != shape.Priority)
            {
                if (MatchConjunction(shapes, packet, clauses) is { } matched) return matched;
                clauses.Clear();
            }

            if (!flows.TryGetValue(shape.Mask.WithValues(field => packet[field]), out var flow)) continue;
            // At an equal priority, an ordinary flow takes precedence over all conjunctions.
            if (!IsClause(flow)) return flow;
            if (conjunctive) clauses.Add(flow);
        }

        return clauses.Count > 0 ? MatchConjunction(shapes, packet, clauses) : null;
    }

    /// <summary>
    /// The flow of a conjunction whose clauses are all satisfied by flows of one priority, or null. Open vSwitch looks it up in the whole table, with
    /// the conjunction's number in conj_id and without regard to other conjunctions.
    /// </summary>
    private static Flow? MatchConjunction(Table shapes, Packet packet, List<Flow> clauses) => clauses
        .SelectMany(flow => flow.Actions).OfType<ConjunctionAction>()
        .GroupBy(action => (action.Id, action.Clauses))
        .Where(conjunction => conjunction.Select(action => action.Clause).Distinct().Count() == conjunction.Key.Clauses)
        .OrderBy(conjunction => conjunction.Key.Id)
        .Select(conjunction => Search(shapes, packet.With(OxmField.ConjId, conjunction.Key.Id), conjunctive: false))
        .FirstOrDefault(flow => flow is not null);

    private static bool IsClause(Flow flow)
    {
        foreach (var action in flow.Actions)
        {
            if (action is not NoteAction) return action is ConjunctionAction;
        }

        return false;
    }

    /// <summary>The key of a subtable: the priority and the mask that its flows share.</summary>
    internal sealed record Shape(ushort Priority, Match Mask) : IComparable<Shape>
    {
        public static Shape Of(FlowKey key) => new(key.Priority, key.Match.WithValues(_ => 0));

        /// <summary>The highest priority comes first.</summary>
        public int CompareTo(Shape? other)
        {
            if (other is null) return 1;
            var order = other.Priority.CompareTo(Priority);
            for (var i = 0; order == 0 && i < Mask.Fields.Length && i < other.Mask.Fields.Length; i++)
            {
                var (left, right) = (Mask.Fields[i], other.Mask.Fields[i]);
                order = left.Field.MatchOrder.CompareTo(right.Field.MatchOrder);
                if (order == 0) order = left.Mask.CompareTo(right.Mask);
            }

            if (order == 0) order = Mask.Fields.Length.CompareTo(other.Mask.Fields.Length);
            return order == 0 ? string.CompareOrdinal(Mask.Opaque, other.Mask.Opaque) : order;
        }
    }
}
