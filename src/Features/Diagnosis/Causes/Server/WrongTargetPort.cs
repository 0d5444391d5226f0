namespace Fabric.Diagnosis.Causes;

/// <summary>The Service forwards to a port that has never accepted the client, and the pod listens on another one.</summary>
internal sealed class WrongTargetPort() : Hypothesis(Symptom.Refused)
{
    protected override Verdict? Test(Case c)
    {
        if (c is not { Failure.Listeners: { } listeners, Leg: { } leg,
            Route: { Frontends.IsEmpty: false, Service.Versions: [.., { Service: var service }] } route }
            || Refusals.HasAccepted(route, leg) || Refusals.OpenPorts(listeners) is not [var open, ..])
            return null;
        var index = service.Ports.ToList().FindIndex(port => port.Protocol == (byte)route.Protocol && (port.Port == route.Port || port.NodePort == route.Port));
        var patch = $$"""[{"op": "replace", "path": "/spec/ports/{{index}}/targetPort", "value": {{open}}}]""";
        return c.Explain((service.Key, leg.Port), $"Service {service.Key} forwards to port {leg.Port}, where nothing listens") with
        {
            Cause = Cause.WrongPort,
            Remedy = index < 0 ? c.Failure.Remedy : new Remedy($"If {open} is the right port:", ServiceFindings.PatchCommand(service.Key, patch)),
        };
    }
}
