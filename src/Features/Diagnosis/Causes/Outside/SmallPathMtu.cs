using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>A link on the way passes only small packets, and no ICMP error tells the client.</summary>
internal sealed class SmallPathMtu() : Hypothesis(Symptom.LargeLost | Symptom.NoReply | Symptom.Stalled | Symptom.NoFailure)
{
    protected override Verdict? Test(Case c)
    {
        if (c.Probe?.Mtu is not { LosesLargePackets: true } mtu || mtu.Address != c.Leg?.Address)
            return c.Probe is null && !c.IsWithoutFailure ? new NotChecked("the path's MTU") : null;
        var fact = $"pings of up to {mtu.LargestBytes} bytes reach {mtu.Address}, and larger ones get neither a reply nor an ICMP error";
        // A router may clamp the MSS, so that TCP never sends such packets.
        if (c.IsWithoutFailure)
            return new Doubt(fact);
        return c.Explain(c.Server, $"large packets to or from {c.Server} are lost", $"The client sends up to {mtu.InterfaceBytes} bytes.")
            .Infer(Sentence(fact), $"A link on the way has an MTU of {mtu.LargestBytes}, and its ICMP errors are dropped.") with
        {
            Cause = Cause.Mtu,
            Remedy = new Remedy("Let \"fragmentation needed\" and \"packet too big\" pass, clamp the MSS, or lower the agents' option mtu."),
        };
    }
}
