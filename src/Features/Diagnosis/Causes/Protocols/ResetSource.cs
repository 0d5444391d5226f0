using Fabric.FlowRecords;

namespace Fabric.Diagnosis.Causes;

/// <summary>Says who sends the resets.</summary>
internal sealed class ResetSource() : Hypothesis(Symptom.Reset)
{
    protected override Verdict? Test(Case c)
    {
        var sender = c.Observed.Select(seen => seen.ResetBy).FirstOrDefault(by => by is not null);
        if (sender == ResetSender.Client)
            return c.Explain(c.Server, $"the client itself resets its connections to {c.Server}", "The probe saw it send the resets.");
        if (sender == ResetSender.OtherHop)
        {
            return c.Failure.Infer("The resets have the server's address, but another TTL than its handshake.",
                "A device on the way, such as a firewall or a proxy, sends the resets.");
        }
        if (sender == ResetSender.Server)
            return new Observation("The resets have the TTL of the server's handshake.");
        return c.ServerErrors.Exists(error => error.Kind == NetworkErrorKind.ResetsSent)
            ? new Observation($"The kernel of {c.Leg!.Target} sent resets at that time.")
            : c.Probe is null ? new NotChecked("who sends the resets") : null;
    }
}
