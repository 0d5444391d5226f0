using Fabric.History;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The server has the port in UDP and the client uses TCP, or the reverse.</summary>
internal sealed class OtherProtocol() : Hypothesis(Symptom.Refused)
{
    protected override Verdict? Test(Case c)
    {
        if (c is not { Failure.Listeners: not null, ServerView.HasPortInOtherProtocol: true, Leg: { } leg } || Refusals.HasAccepted(c.Route, leg))
            return null;
        var other = Port(c.Route.Protocol == PacketProtocol.Tcp ? PacketProtocol.Udp : PacketProtocol.Tcp, leg.Port);
        return c.Explain((c.Server, leg.Port), $"{c.Server} listens on {other}, and not on {Port(c.Route.Protocol, leg.Port)}") with
        {
            Remedy = new Remedy("Let the client, the Service's port and the server use the same protocol."),
        };
    }
}
