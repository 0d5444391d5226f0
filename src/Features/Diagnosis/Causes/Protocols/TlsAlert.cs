using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The client or the server ends the TLS handshake with an alert.</summary>
internal sealed class TlsAlert() : Hypothesis(Symptom.Broken | Symptom.NoFailure)
{
    protected override Verdict? Test(Case c)
    {
        var tls = c.Probe?.Tls;
        if (c.Observed.FirstOrDefault(seen => seen.ClientAlert is not null && !seen.HasFinishedTls) is { ClientAlert: { } ofClient })
        {
            var finding = Handshakes.Explain(c, Cause.Tls, ofClient, $"the client ends its TLS handshakes with {c.Server}, with {ofClient}");
            return tls?.Certificate is not { } certificate ? finding : finding.Infer(
                $"The server's certificate is valid now, is for {List(certificate.Names)}, and was issued by {certificate.Issuer}.",
                certificate.MatchesName is null ? "The client does not trust that issuer, or uses another name." : "The client does not trust that issuer.");
        }
        if (c.Observed.FirstOrDefault(seen => seen is { Request.Class: PayloadClass.Tls, Reply.Class: PayloadClass.TlsAlert }) is not { Reply: var ofServer })
            return c.Plan.Role == PlanRole.Connection && tls?.Reply is { Class: PayloadClass.TlsAlert } alert && c.Observed.IsEmpty
                ? new Doubt($"{c.Server} ends the probe's TLS handshake with {alert}") : null;
        // In TLS 1.3, an alert that closes a healthy connection looks like any other.
        var isConclusive = ofServer.Code is not null || tls?.AsksForClientCertificate == true || !c.IsWithoutFailure;
        var refusal = Handshakes.Explain(c, Cause.Tls, ofServer, $"{c.Server} ends the client's TLS handshakes with {ofServer}");
        return !isConclusive ? null : tls?.AsksForClientCertificate != true ? refusal
            : refusal.Infer("The server asks for a client certificate.", "The client has no certificate that the server accepts.");
    }
}
