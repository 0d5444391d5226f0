namespace Fabric.EndToEnd.Incidents;

/// <summary>What <c>fabric why</c> may say about a fault. Any other cause blames a healthy part.</summary>
/// <param name="Causes">One of them must be ongoing.</param>
/// <param name="SideEffects">They may appear too: calls were under way when the fault began, and kernels limit the rate of ICMP errors.</param>
internal sealed record AcceptableCauses(string[] Causes, params string[] SideEffects)
{
    private static readonly string[] s_cutOff = ["stalled", "noReply"];

    public static AcceptableCauses Of(OracleCase drawn) => drawn.Fault switch
    {
        FaultKind.Policy => new(["policy"], s_cutOff),
        FaultKind.ServerStops => new(["noListener", "refused"], drawn.IsUdp ? ["noAnswer"] : ["reset", "closed"]),
        FaultKind.ServerHangs => new(drawn.IsUdp ? ["noAnswer"] : ["noReply", "stalled"]),
        FaultKind.ServerResets => new(["reset"]),
        FaultKind.ServerCloses => new(["closed"]),
        FaultKind.ShortKeepAlive => new(["reset", "closed"]),
        // No agent reads the queues and sockets of an external server.
        FaultKind.AcceptQueueFull => new([drawn.IsOutside ? "noAnswer" : "acceptQueue"], ["noAnswer", .. s_cutOff]),
        FaultKind.LargePacketsLost => new(drawn is { IsOutside: true, Traffic: TrafficKind.LargeReplies } ? ["mtu", "noReply"] : ["mtu"], s_cutOff),
        FaultKind.NodeDrops when drawn.IsHostClient => new(["insidePod"], s_cutOff),
        FaultKind.NodeRejects when drawn.IsHostClient => new(["insidePod", "unreachable", "refused"], s_cutOff),
        FaultKind.ServerPodDrops or FaultKind.NodeDrops or FaultKind.OutsideDrops => new(["noAnswer"], s_cutOff),
        FaultKind.ServerPodRejects or FaultKind.NodeRejects or FaultKind.OutsideRejects => new(["unreachable", "refused"], ["noAnswer", .. s_cutOff]),
        FaultKind.ClientPodDrops => new(["insidePod"], s_cutOff),
        FaultKind.NoSourcePort => new(["sourcePorts"]),
        FaultKind.DnsError => new(["lookup"]),
        _ => throw new ArgumentException($"{drawn.Fault} has no cause", nameof(drawn)),
    };

    public bool Allows(string cause) => Causes.Contains(cause) || SideEffects.Contains(cause);
}
