namespace Fabric.Diagnosis.Causes;

/// <summary>A node's router, or the destination on its link, does not answer ARP or neighbor discovery.</summary>
internal sealed class SilentNextHop() : Hypothesis(Symptom.Unanswered | Symptom.Rejected | Symptom.Stalled)
{
    protected override Verdict? Test(Case c) =>
        c.Hops.FirstOrDefault(hop => hop.Route?.NextHop is { Mac: null }) is not { Node: var node, Route: { NextHop.Address: var next } route } ? null
        : c.Explain((node, next), $"{(route.Gateway is null ? "" : "the router ")}{next} does not answer {(next.IsV6 ? "neighbor discovery" : "ARP")} "
            + $"on the link {route.Device} of {node}") with
        {
            Remedy = new Remedy($"Check that it is on, and has this address. On {node}:", $"ip route get {route.Target}; ip neighbour show {next}"),
        };
}
