namespace Fabric.Diagnosis.Causes;

/// <summary>A node has a permanent neighbor entry for an address that does not answer.</summary>
internal sealed class PinnedNeighbor() : Hypothesis(Symptom.Lost)
{
    protected override Verdict? Test(Case c)
    {
        if (c.Hops.FirstOrDefault(hop => hop.Route?.NextHop?.IsPermanent == true) is not { Route.NextHop: { } next } pinned)
            return null;
        var fact = $"{pinned.Node} has a permanent neighbor entry for {next.Address} ({next.Mac}).";
        // A router's entry may be right while something beyond it is silent.
        return next.Address != c.Leg?.Address || c.Probe?.Mtu?.LargestBytes > 0 || c.Failure.IsIntermittent ? new Observation(fact)
            : c.Failure.Infer(fact, $"That entry is outdated, or the machine with {next.Mac} is down.") with
            {
                Remedy = new Remedy($"On {pinned.Node}, compare the entry with the host's MAC address:", $"ip neighbour show {next.Address}"),
            };
    }
}
