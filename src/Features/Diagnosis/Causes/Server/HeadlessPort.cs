namespace Fabric.Diagnosis.Causes;

/// <summary>The client dials a port that only a Service with an address would translate.</summary>
internal sealed class HeadlessPort() : Hypothesis(Symptom.Refused)
{
    protected override Verdict? Test(Case c)
    {
        if (c.Route is not { Service: { Versions: [.., { Service: { Addresses.IsEmpty: true } service }] } timeline } route
            || Refusals.HasAccepted(route, c.Leg!)
            || service.Ports.FirstOrDefault(p => p.Port == route.Port && p.Protocol == (byte)route.Protocol) is not { } port
            || timeline.Endpoints.LastOrDefault(e => e.Port?.Name == port.Name)?.Port is not { Port: var target } || target == route.Port)
            return null;
        return c.Explain((service.Key, port.Port),
            $"Service {service.Key} is headless, so nothing translates its port {port.Port} to the pods' port {target}") with
        {
            Cause = Cause.WrongPort,
            Evidence = [$"The client dialled {c.Leg!.Address}, the address of {c.Leg.Target}, on {route.PortName}."],
            Remedy = new Remedy($"Let the client connect to port {target}, or use a Service that has a ClusterIP."),
        };
    }
}
