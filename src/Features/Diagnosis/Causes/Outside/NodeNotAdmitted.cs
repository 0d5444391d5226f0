using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>Clients on other nodes reach the same address.</summary>
internal sealed class NodeNotAdmitted() : Hypothesis(Symptom.Unanswered)
{
    public override async Task<Verdict?> TestAsync(Case c)
    {
        var (others, node) = (await OtherClients.ToTargetAsync(c), c.Route.Client.Node);
        var reached = others.FindAll(a => a.IsSuccess && a.Time - c.Span.From > Attempt.Tolerance);
        if (reached.Count > 0 && reached.TrueForAll(a => a.Node != node))
        {
            return c.Failure.Infer($"Clients on {List(reached.Select(a => a.Node.Value))} reach the same address.",
                $"Only the address of {node} is not admitted, or only its path is broken.");
        }
        return !c.HasWorked && others is [.., { IsSuccess: true } before] && before.Node != node
            ? c.Failure.Infer($"{before.Flow.Source} reached the same address from {before.Node}, last at {Time(before.Time)}.",
                $"The address of {before.Node} is admitted, and that of {node} is not.")
            : null;
    }
}
