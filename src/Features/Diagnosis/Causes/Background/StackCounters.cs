using Fabric.FlowRecords;

namespace Fabric.Diagnosis.Causes;

/// <summary>Lists the errors that the stacks of the client, the server and their nodes counted during the failure.</summary>
internal sealed class StackCounters() : Hypothesis(Symptom.Lost | Symptom.Reset | Symptom.NoReply)
{
    protected override Verdict? Test(Case c)
    {
        if (c is not { Leg: { } leg, Failure.Failures.IsEmpty: false })
            return null;
        var ofNodes = from node in leg.Target is { Pod: null, Node: not null } ? [] : leg.Nodes.Distinct()
                      from sentence in StackErrors.Describe(c.Facts.ErrorsOf(Facts.HostOf(node), c.Span).Where(IsGeneral), $"Node {node}")
                      select sentence;
        return new Observation(
        [
            .. StackErrors.Describe(c.ServerErrors, $"{leg.Target}"),
            .. StackErrors.Describe(c.Route.Client.Pod is null ? [] : c.ClientErrors.Where(IsGeneral), $"{c.Route.Client}"), .. ofNodes,
        ]);

        bool IsGeneral(NetworkError error) => error.Port == 0 && StackErrors.AppliesTo(error, c.Route, leg);
    }
}
