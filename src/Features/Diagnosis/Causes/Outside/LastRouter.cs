using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>Says how far beyond the node the probe's handshakes get.</summary>
internal sealed class LastRouter() : Hypothesis(Symptom.Unanswered | Symptom.Rejected | Symptom.Stalled)
{
    protected override Verdict? Test(Case c)
    {
        if (c.Leg is not { Target.Node: null } leg)
            return null;
        if (c.Probe is not { Connections: [{ Outcome: not ProbeOutcome.Answered } dialled, ..] } probe || dialled.Address != leg.Address)
            return c.Probe is null ? new NotChecked("the routers on the way") : null;
        var routers = probe.Hops.Select(hop => hop.Router).Where(router => c.Facts.NodeWith(router) is null).ToList();
        if (routers.CountBy(router => router).Where(seen => seen.Value > 1).Select(seen => $"{seen.Key}").ToList() is [_, ..] circle)
            return c.Explain(leg.Address, $"its packets to {leg.Target} circle in a routing loop at {List(circle)}",
                "The probe met the same router at several distances.");
        var answersPings = probe.Mtu is { LargestBytes: > 0 } mtu && mtu.Address == leg.Address;
        var way = routers is [.., var last] ? $"The last router that answers is {last}." : $"No router beyond {c.Route.Client.Node} answers.";
        return answersPings && c.Is(Symptom.Unanswered)
            ? c.Failure.Infer($"{leg.Address} answers pings, and no handshake on {c.Route.PortName}. {way}",
                $"A filter on {leg.Address} or before it drops {c.Route.PortName}, or its server accepts no more connections.")
            : routers is [.., var farthest] && c.Is(Symptom.Unanswered)
                ? c.Explain(leg.Address, $"its packets to {leg.Target} get as far as the router {farthest}, and nothing beyond it answers",
                    $"{leg.Address} answers no pings either.")
                : new Observation(way);
    }
}
