using Fabric.Messages;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The server's certificate has expired, is not valid yet, or is for another name.</summary>
internal sealed class BadCertificate() : Hypothesis(Symptom.Broken | Symptom.NoFailure)
{
    protected override Verdict? Test(Case c)
    {
        if (c.Plan.Role != PlanRole.Connection || c.Probe?.Tls?.Certificate is not { } certificate)
            return c.Probe is null && c.Is(Symptom.Reset | Symptom.Closed) ? new NotChecked("TLS") : null;
        var now = c.Source.EndTime;
        var fault = certificate.NotAfter < now ? $"expired on {Rfc3339TimeConverter.Text(certificate.NotAfter)[..10]}"
            : certificate.NotBefore > now ? $"is not valid before {Rfc3339TimeConverter.Text(certificate.NotBefore)}"
            : certificate.MatchesName == false ? $"is for {List(certificate.Names)}, and not for {c.Plan.Connection.Target.Domain}" : null;
        if (fault is null)
            return null;
        var reason = $"the certificate of {c.Server} {fault}";
        // A client may not verify it, or may use another name.
        if (c.Observed.Any(seen => seen.HasFinishedTls))
            return new Observation($"{Sentence(reason)} The client accepts it.");
        var alert = c.Observed.Select(seen => seen.ClientAlert).FirstOrDefault(sent => sent is not null);
        return c.IsWithoutFailure && !c.Observed.Any(seen => seen.Request.Class == PayloadClass.Tls) ? new Doubt(reason)
            : Handshakes.Explain(c, Cause.Tls, certificate.NotAfter, reason,
                [$"It was issued by {certificate.Issuer}.", .. alert is null ? [] : (string[])[$"The client gives up its own handshakes with {alert}."]]) with
            {
                Remedy = new Remedy(certificate.MatchesName == false ? "Use a name that the certificate has, or issue one for this name."
                    : "Renew the certificate."),
            };
    }
}
