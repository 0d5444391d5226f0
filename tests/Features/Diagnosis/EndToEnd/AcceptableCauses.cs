namespace Fabric.EndToEnd.Incidents;

/// <summary>What <c>fabric why</c> may say about a fault. Any other cause blames a healthy part.</summary>
/// <param name="Causes">One of them must be ongoing.</param>
/// <param name="SideEffects">They may appear too: calls were under way when the fault began, and kernels limit the rate of ICMP errors.</param>
internal sealed record AcceptableCauses(string[] Causes, params string[] SideEffects)
{
    private static readonly string[] s_cutOff = ["stalled", "noReply"];

    /// <summary>The hypotheses that an incident may confirm. Any other states a wrong cause.</summary>
    public string[] Explanations { get; private init; } = [];

    /// <summary>Whether an ongoing incident must have one of them, because the agents record the fact that shows it.</summary>
    public bool MustExplain { get; private init; }

    public static AcceptableCauses Of(OracleCase drawn) => CausesOf(drawn) with
    {
        Explanations = ExplanationsOf(drawn),
        MustExplain = drawn.HasBranch && !drawn.IsUdp || drawn.Fault is FaultKind.ServerPodDrops or FaultKind.ServerPodRejects or FaultKind.NodeDrops
            or FaultKind.NodeRejects or FaultKind.ClientPodRoute or FaultKind.ServerPodRoute or FaultKind.NoSourcePort,
    };

    public bool Allows(string cause) => Causes.Contains(cause) || SideEffects.Contains(cause);

    private static string[] ExplanationsOf(OracleCase drawn) => drawn.Fault switch
    {
        FaultKind.ServerHangs => ["serverNotReading", "fullReceiveBuffer"],
        FaultKind.ShortKeepAlive => ["idleTimeout"],
        FaultKind.AcceptQueueFull => ["fullAcceptQueue", "serverNotReading"],
        FaultKind.ServerPodDrops or FaultKind.LargePacketsLost => ["firewallRule"],
        FaultKind.ClientPodDrops => ["firewallRule", "unsentPackets"],
        FaultKind.NodeDrops => ["firewallRule", "droppedOnNode", "unsentPackets"],
        FaultKind.ServerPodRejects or FaultKind.NodeRejects => ["firewallRule", "icmpError", "unsentPackets"],
        FaultKind.OutsideRejects or FaultKind.RouterLacksRoute => ["icmpError"],
        FaultKind.NoSourcePort => ["sourcePortsUsed"],
        FaultKind.DnsError => ["unknownToResolver", "foreignResolver"],
        FaultKind.LinkDown => ["linkDown"],
        FaultKind.AddressRemoved => ["addressRemoved", "nodeRoute"],
        FaultKind.RouteRemoved => ["nodeRoute"],
        FaultKind.NeighborWrong => ["neighborMoved"],
        FaultKind.ClientPodRoute or FaultKind.ServerPodRoute => ["podRouting"],
        _ => [],
    };

    private static AcceptableCauses CausesOf(OracleCase drawn) => drawn.Fault switch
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
        FaultKind.ServerPodRoute => new(["noAnswer", "stalled"], s_cutOff),
        _ when drawn.HasBranch => new(["noAnswer", "unreachable", "stalled"], s_cutOff),
        FaultKind.ClientPodRoute or FaultKind.ClientPodDrops => new(["insidePod"], s_cutOff),
        FaultKind.NoSourcePort => new(["sourcePorts"]),
        FaultKind.DnsError => new(["lookup"]),
        _ => throw new ArgumentException($"{drawn.Fault} has no cause", nameof(drawn)),
    };
}
