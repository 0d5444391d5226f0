using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The server listens on the port, but not on the address that the connections arrive at.</summary>
internal sealed class BoundElsewhere() : Hypothesis(Symptom.Refused)
{
    protected override Verdict? Test(Case c)
    {
        if (c.Failure.Listeners?.FirstOrDefault(listener => listener.Port == c.Leg!.Port) is not { Port: > 0 } bound)
            return null;
        var binding = bound.Scope == ListenerScope.Loopback ? "only on localhost" : $"but not on its {c.Leg!.Address.Family} address";
        return c.Explain((c.Server, bound), $"{c.Server} listens on {Port(c.Route.Protocol, bound.Port)} {binding}") with
        {
            Evidence = [], Remedy = new Remedy("Let the server listen on all addresses (::)."),
        };
    }
}
