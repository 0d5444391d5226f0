using Fabric.FlowRecords;

namespace Fabric.Diagnosis.Causes;

/// <summary>The server's answer reaches the client's node, and not the client.</summary>
internal sealed class LostReplies() : Hypothesis(Symptom.Unanswered)
{
    /// <summary>Every handshake is half open for a moment, so one observation proves nothing.</summary>
    private const int MinObservations = 2;

    protected override Verdict? Test(Case c) =>
        c.ExitNode is not { } node || c.TargetErrors.Where(error => error.Kind == NetworkErrorKind.ReplyLost).Sum(error => error.Count) < MinObservations ? null
        : c.Explain((node, c.Server), $"the replies of {c.Leg!.Target} reach {node}, and don't get from there to the pod",
            "The host's conntrack saw the server accept, and no acknowledgement from the client.") with
        {
            Remedy = new Remedy($"On {node}, look at the route to the pod:", $"ip route get {c.Route.Source}; ip rule"),
        };
}
