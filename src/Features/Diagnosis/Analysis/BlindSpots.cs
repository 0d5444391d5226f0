using Fabric.FlowRecords;

namespace Fabric.Diagnosis;

/// <summary>Notes what may fail unseen on a route, which is one client's connections to the destination.</summary>
internal static class BlindSpots
{
    public static void AddTo(ClientRoute route, Facts facts)
    {
        if (!route.Client.Period.IsOpen)
            return;
        foreach (var leg in route.Legs.Where(leg => leg.Period.IsOpen))
        {
            var ofServer = facts.CurrentErrorsOf(leg.Target).Where(error => StackErrors.AppliesTo(error, route, leg)
                && (error.Port > 0 || leg.Target.Pod is not null && error.Kind is NetworkErrorKind.AcceptQueueFull or NetworkErrorKind.DatagramsDropped));
            route.Doubts.AddRange(StackErrors.Clauses(ofServer, $"{leg.Target}"));
        }
        var ofClient = facts.CurrentErrorsOf(route.Client).ToList();
        if (route.Client.HostPod is { } hostPod)
            route.BlindSpots.Add($"{hostPod} uses its node's network, so these are the connections of all programs on {route.Client.Node}.");
        var ofNode = facts.CurrentErrorsOf(Facts.HostOf(route.Client.Node));
        if (ofNode.Any(error => error.Kind == NetworkErrorKind.NoSockets))
            route.BlindSpots.Add($"Node {route.Client.Node} does not read sockets, so only the handshakes of its clients were checked.");
        if (route.Client.Pod is null)
            return;
        if (facts.StatesOf(route.Client) is [.., { RuntimeClass: { } runtime }] && route.Traffic.Count == 0)
            route.BlindSpots.Add($"The node can't see the sockets of {route.Client} (runtime class {runtime}), so only its handshakes were checked.");
        else if (ofClient.Exists(error => error.Kind == NetworkErrorKind.NoSockets))
            route.BlindSpots.Add($"The sockets of {route.Client} could not be read, so only its handshakes were checked.");
        if (ofClient.Where(error => error.Kind == NetworkErrorKind.UnsampledResets).Sum(error => error.Count) is > 0 and var resets)
            route.BlindSpots.Add($"{route.Client} had {DiagnosisText.Count(resets, "connection")} reset. Its node is busy, and read only a sample of them.");
        route.BlindSpots.AddRange(StackErrors.Describe(ofClient.Where(error => error.Port == 0), $"{route.Client}"));
    }
}
