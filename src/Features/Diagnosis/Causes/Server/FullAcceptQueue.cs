using Fabric.FlowRecords;
using Fabric.History;

namespace Fabric.Diagnosis.Causes;

/// <summary>The server's kernel drops handshakes, because the server does not accept them in time.</summary>
internal sealed class FullAcceptQueue() : Hypothesis(Symptom.Unanswered | Symptom.Reset | Symptom.NoReply | Symptom.Stalled | Symptom.PathLost)
{
    protected override Verdict? Test(Case c)
    {
        if (c.Leg is not { } leg || c.Route.Protocol != PacketProtocol.Tcp || c.Failure.Cause == Cause.NodeDown)
            return null;
        if (c.ServerErrors.FindLast(error => error.Kind == NetworkErrorKind.AcceptQueueFull) is not { } full)
            return c.Is(Symptom.Unanswered) && c.Facts.IsWatched(leg.Target) ? new RuledOut("a full accept queue") : null;
        var finding = c.Explain((c.Server, leg.Port), $"the accept queue of {c.Server} on tcp/{leg.Port} is full") with
        {
            Cause = Cause.AcceptQueue, Evidence = [],
            Remedy = new Remedy("Add replicas or workers. For short bursts, raise the server's listen backlog and net.core.somaxconn."),
        };
        return finding.Infer($"Its kernel dropped handshakes{(full.Limit > 0 ? $", because its backlog of {full.Limit:N0} was reached" : "")}.",
            "The server accepts connections more slowly than they come: it is overloaded, throttled or hung, or its backlog is too small.");
    }
}
