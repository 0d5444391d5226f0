using Fabric.FlowRecords;

namespace Fabric.Diagnosis.Causes;

/// <summary>The server's kernel drops packets that arrive on another interface than its route back uses.</summary>
internal sealed class ReversePathFilter() : Hypothesis(Symptom.Unanswered)
{
    protected override Verdict? Test(Case c)
    {
        var owner = c.Leg?.Target.Pod ?? $"{c.Leg?.Target.Node}";
        return StackErrors.Describe(c.ServerErrors.Where(error => error.Kind == NetworkErrorKind.ReversePath), $"{c.Leg?.Target}").FirstOrDefault() is { } fact
            ? c.Failure.Infer(fact,
                $"The packets reach {owner} on another interface than its route back uses, and its strict reverse path filter (rp_filter=1) drops them.")
                with { Remedy = new Remedy("Set rp_filter to 2 on that interface, or route the replies through it.") }
            : null;
    }
}
