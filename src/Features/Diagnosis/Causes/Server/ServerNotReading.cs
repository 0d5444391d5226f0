using Fabric.FlowRecords;

namespace Fabric.Diagnosis.Causes;

/// <summary>The requests wait unread in the server's sockets.</summary>
internal sealed class ServerNotReading() : Hypothesis(Symptom.Unanswered | Symptom.NoReply | Symptom.Stalled)
{
    protected override Verdict? Test(Case c)
    {
        var counted = StackErrors.Describe(c.ServerErrors.Where(error => error.Kind == NetworkErrorKind.NotReading), $"{c.Leg?.Target}").FirstOrDefault();
        var fact = counted ?? (c.ServerView?.HasUnreadDatagrams == true ? $"Datagrams wait unread in the socket of {c.Leg!.Target}." : null);
        return fact is null ? null
            : c.Explain(c.Server, $"{c.Server} does not read its requests")
            .Infer(fact, "The server hangs, is throttled by its CPU limit, or has no free worker or file descriptor.");
    }
}
