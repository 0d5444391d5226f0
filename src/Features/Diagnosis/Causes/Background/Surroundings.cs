namespace Fabric.Diagnosis.Causes;

/// <summary>Says with which addresses the packets travelled, and how they left the node.</summary>
internal sealed class Surroundings() : Hypothesis(Symptom.Lost | Symptom.Refused | Symptom.Broken)
{
    protected override Verdict? Test(Case c)
    {
        var route = c.Hops.FirstOrDefault(hop => hop.Node == c.ExitNode)?.Route;
        var way = route?.Device is null ? "" : $", through {route.Device}{(route.Gateway is { } gateway ? $" to the router {gateway}" : "")}";
        string?[] facts =
        [
            c.LastAttempt is { IsProbe: false, Flow: { Service: { Address: { } dialled } service, HasEndpoint: true } flow }
                ? $"The client dialled {dialled}, port {service.Port}, and was sent to {flow.Target.Address}, port {flow.Port}"
                    + (flow.TranslatedSource is { } translated ? $", as {translated}." : ".")
                : null,
            c.LeftAs is { } sentAs ? $"They passed the firewall of {c.ExitNode} and left it as {sentAs}{way}." : null,
        ];
        return new Observation([.. facts.OfType<string>()]);
    }
}
