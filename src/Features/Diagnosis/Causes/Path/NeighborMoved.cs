namespace Fabric.Diagnosis.Causes;

/// <summary>The MAC address of a node's next hop has changed, or was set by hand.</summary>
internal sealed class NeighborMoved() : Hypothesis(Symptom.Lost | Symptom.Refused | Symptom.Reset)
{
    protected override Verdict? Test(Case c)
    {
        // Two machines with one address take turns, so a reversal ends nothing then.
        var turns = c.Hops.SelectMany(hop => c.Facts.Of(hop.Node).HostChanges.Where(move => IsFault(hop, move) && c.Span.Contains(move.At, Attempt.Tolerance)));
        var alternates = turns.Count() > 2;
        if (c.FindChange(IsFault, (moved, back) => !alternates && back.Kind == moved.Kind && back.Address == moved.Address && back.Mac == moved.FormerMac)
            is not var (at, change))
            return null;
        var owner = c.Facts.NodeWith(change.Address!.Value) is { } node ? $", the address of {node}" : "";
        var check = new Remedy($"Find the machine with {change.Mac}. On {at.Node}, this shows the entry:", $"ip neighbour show {change.Address}");
        return change.IsPermanent
            ? c.Explain((at.Node, change.Address), $"{at.Node} got a permanent neighbor entry for {change.Address}{owner}",
                at.Describe(change)) with { Remedy = check }
            : c.Explain(change.Address, $"another MAC address answers for {change.Address}{owner}")
                .Infer(at.Describe(change), $"Another machine has taken the address {change.Address}.") with { Remedy = check };
    }

    private static bool IsFault(HostHop hop, HostChange change) =>
        change.Kind == HostChangeKind.NeighborMoved && change.Address == (hop.Route?.Gateway ?? hop.Destination);
}
