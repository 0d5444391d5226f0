using Fabric.FlowRecords;
using Fabric.History;

namespace Fabric.Diagnosis.Causes;

/// <summary>The server's kernel drops datagrams. A sender that expects no answer sees no failure, so the receiver's counter is the only evidence.</summary>
internal sealed class FullReceiveBuffer() : Hypothesis(Symptom.Unanswered | Symptom.Idle)
{
    protected override Verdict? Test(Case c)
    {
        if (c is not { Route.Protocol: PacketProtocol.Udp, Leg.Target: { Pod: not null } server } || c.IsWithoutFailure && c.Route.HasAttempts)
            return null;
        var drops = c.Facts.ErrorsOf(server, c.IsWithoutFailure ? Period.Since(c.Source.Range.Since) : c.Span)
            .Where(error => error.Kind == NetworkErrorKind.DatagramsDropped).ToList();
        if (drops is not [var first, ..])
            return null;
        var finding = c.Explain(c.Server, $"{c.Server} drops datagrams, because its receive buffer is full",
            "The counter is the whole pod's, so it includes other senders and ports.")
            .Infer(StackErrors.Describe(drops, $"{server}").Single(), "The server reads more slowly than the datagrams come, at least in bursts.") with
        {
            Remedy = new Remedy("Raise the server's receive buffer (SO_RCVBUF, net.core.rmem_max), or give it more CPU or replicas."),
        };
        var end = c.Source.EndTime - drops[^1].Last < Facts.CurrentTime ? DateTimeOffset.MaxValue : drops[^1].Last;
        return !c.IsWithoutFailure ? finding
            : finding with { Cause = Cause.NoAnswer, Period = new Period(first.First, end), IsFoundNow = false, IsIntermittent = true };
    }
}
