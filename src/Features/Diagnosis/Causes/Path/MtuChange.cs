namespace Fabric.Diagnosis.Causes;

/// <summary>Large packets have been lost since the MTU of a node's link changed.</summary>
internal sealed class MtuChange() : Hypothesis(Symptom.LargeLost | Symptom.Stalled | Symptom.NoReply)
{
    protected override Verdict? Test(Case c) => c.FindChange((hop, change) => change.Kind == HostChangeKind.MtuChanged && change.Concerns(hop.Destination),
        (change, later) => later.Kind == change.Kind && later.Device == change.Device) is var (at, change)
        ? c.Failure.Infer(at.Describe(change), $"The new MTU of {change.Device} on {at.Node} does not fit the pods' packets, or the rest of its network.")
        : null;
}
