namespace Fabric.Diagnosis.Causes;

/// <summary>The client's own network stack answers in the server's place.</summary>
internal sealed class RedirectedInPod() : Hypothesis(Symptom.Unsent)
{
    protected override Verdict? Test(Case c) =>
        c is { LastAttempt.IsProbe: false, Route.Client.Pod: not null, Probe.Connections: [{ Outcome: ProbeOutcome.Refused, IcmpError: null }, ..] }
            ? c.Failure.Infer("The probe was refused at once, and no rule of the pod was seen to reject it.",
                "A NAT rule in the pod redirects the connections to a local port where nothing listens, as a service mesh's does until its sidecar runs.")
            : null;
}
