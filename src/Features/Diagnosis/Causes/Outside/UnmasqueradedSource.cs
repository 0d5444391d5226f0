namespace Fabric.Diagnosis.Causes;

/// <summary>The packets leave the node with the pod's address, and the connection has never worked that way.</summary>
internal sealed class UnmasqueradedSource() : Hypothesis(Symptom.Unanswered)
{
    protected override Verdict? Test(Case c) =>
        c is { Leg.Target.Node: null, Route.Client.Pod: not null } && c.LeftAs == c.Route.Source && (!c.HasWorked || c.Failure.Origin is not null)
            ? c.Failure.Infer("They keep the pod's address.", "The destination or a router has no route back to the pod's address, or rejects it.")
            : null;
}
