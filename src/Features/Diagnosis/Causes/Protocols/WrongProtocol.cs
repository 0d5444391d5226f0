namespace Fabric.Diagnosis.Causes;

/// <summary>One end speaks TLS, and the other does not.</summary>
internal sealed class WrongProtocol() : Hypothesis(Symptom.Broken | Symptom.NoFailure)
{
    protected override Verdict? Test(Case c)
    {
        if (c.Plan.Role != PlanRole.Connection || c.Probe is not { } probe)
            return null;
        var serverSpeaksTls = probe.Tls?.Reply.Class is PayloadClass.Tls or PayloadClass.TlsAlert;
        var sendsPlain = c.Observed.Any(seen => seen.Request.Class == PayloadClass.Http);
        var plainReply = c.Observed.Where(seen => seen.Request.Class == PayloadClass.Tls).Select(seen => seen.Reply)
            .Concat(probe.Tls is { } tls && !sendsPlain && (c.Plan.Connection.ExpectsTls || !c.Observed.IsEmpty) ? [tls.Reply] : [])
            .FirstOrDefault(reply => reply.Class is not (PayloadClass.Tls or PayloadClass.TlsAlert or PayloadClass.None));
        var reason = sendsPlain && serverSpeaksTls ? $"it sends plain HTTP, and {c.Server} expects TLS on port {c.Leg?.Port}"
            : plainReply is not null ? $"{c.Server} answers a TLS handshake with {plainReply}, so it has no TLS on port {c.Leg?.Port}" : null;
        return reason is null ? null : Handshakes.Explain(c, Cause.Tls, sendsPlain, reason) with
        {
            Remedy = new Remedy("Correct the scheme or the port in the client's URL, or the Service's targetPort."),
        };
    }
}
