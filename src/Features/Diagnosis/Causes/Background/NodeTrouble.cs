using System.Collections.Immutable;

namespace Fabric.Diagnosis.Causes;

/// <summary>Rules out the faults that the nodes look for, if they have recorded none.</summary>
internal sealed class NodeTrouble() : Hypothesis(Symptom.Refused | Symptom.Unanswered | Symptom.Rejected | Symptom.Broken)
{
    protected override Verdict? Test(Case c)
    {
        var nodes = c.Leg?.Nodes.Distinct().ToList() ?? [];
        var isClear = nodes.Count > 0 && nodes.TrueForAll(node =>
            c.Facts.Nodes.GetValueOrDefault(node)?.Faults.Any(fault => fault.Period.Overlaps(c.Failure.Period)) == false);
        return !isClear ? null
            : new RuledOut(nodes is [var only] ? $"a fault of Open vSwitch or conntrack on {only}" : $"a broken path between {string.Join(" and ", nodes)}");
    }
}
