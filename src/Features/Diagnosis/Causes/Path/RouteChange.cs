namespace Fabric.Diagnosis.Causes;

/// <summary>The connections worked until a node's route for them changed.</summary>
internal sealed class RouteChange() : Hypothesis(Symptom.Lost | Symptom.LargeLost | Symptom.Refused)
{
    protected override Verdict? Test(Case c)
    {
        if (c.FindChange(IsFault, Reverses) is not var (at, change) || !c.WorkedUntil(change.At))
            return null;
        var now = at.Route is { Device: { } device } route
            ? $" It routes {at.Destination} through {device}{(route.Gateway is null ? "" : $" to {route.Gateway}")}." : "";
        return c.Explain((at.Node, change.At), $"{c.Failure.Reason}, since {change} on {at.Node}")
            .Infer(at.Describe(change) + now, $"That change of the routes of {at.Node} sends the packets the wrong way.") with
        {
            Remedy = new Remedy($"On {at.Node}, look at the route:", $"ip route get {at.Destination}; ip rule"),
        };
    }

    /// <summary>A change does not matter while a more specific route has the destination.</summary>
    private static bool IsFault(HostHop hop, HostChange change) =>
        change is { Kind: HostChangeKind.RouteAdded or HostChangeKind.RouteRemoved, Prefixes: [var prefix] }
        && change.Concerns(hop.Destination) && (change.Rule is not null || hop.Route?.Prefix is not { } used || used.Contains(prefix));

    private static bool Reverses(HostChange change, HostChange later) =>
        later.Kind != change.Kind && later.Kind is HostChangeKind.RouteAdded or HostChangeKind.RouteRemoved
        && (later.Rule, later.Gateway, later.Device, later.Prefixes?[0]) == (change.Rule, change.Gateway, change.Device, change.Prefixes?[0]);
}
