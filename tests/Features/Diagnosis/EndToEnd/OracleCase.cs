namespace Fabric.EndToEnd.Incidents;

internal enum TrafficKind
{
    ShortConnections,
    ConnectionPool,
    LargeRequests,
    LargeReplies,
    Udp,
    LookupFirst,
}

internal enum ServerPlace
{
    SameNode,
    OtherNode,
    Outside,
}

internal enum FaultKind
{
    None,
    Policy,
    ServerStops,
    ServerHangs,
    ServerResets,
    ServerCloses,
    ShortKeepAlive,
    AcceptQueueFull,
    ServerPodDrops,
    ServerPodRejects,
    NodeDrops,
    NodeRejects,
    OutsideDrops,
    OutsideRejects,
    ClientPodDrops,
    LargePacketsLost,
    NoSourcePort,
    DnsError,
    LinkDown,
    AddressRemoved,
    RouteRemoved,
    NeighborWrong,
    RouterLacksRoute,
    ClientPodRoute,
    ServerPodRoute,
}

/// <summary>One client, its server, and what goes wrong between them.</summary>
/// <param name="IsPartial">Whether the fault hits only a share of the calls.</param>
/// <param name="Node">The index of the client's node. The first has Fabric's Service proxy, and the second kube-proxy.</param>
/// <param name="IsHostClient">Whether the client is on its node's own network.</param>
/// <param name="HasRollout">Whether the client's pod is replaced before the fault.</param>
/// <param name="Variant">Chooses among equivalent details, such as the code of an error.</param>
internal sealed record OracleCase(FaultKind Fault, bool IsPartial, TrafficKind Traffic, int Node, bool IsHostClient, ServerPlace Server, bool HasService,
    bool IsV6, bool HasRollout, int Variant)
{
    private const int PartialCases = 2, Variants = 6;

    public bool IsUdp => Traffic == TrafficKind.Udp;

    public bool IsOutside => Server == ServerPlace.Outside;

    /// <summary>Whether the server lies behind an <see cref="OracleBranch"/>.</summary>
    public bool HasBranch => Fault is >= FaultKind.LinkDown and <= FaultKind.RouterLacksRoute;

    private bool OpensConnections => Traffic is not (TrafficKind.ConnectionPool or TrafficKind.Udp);

    private bool IsPlacePossible => !(IsOutside && HasService) && !(IsHostClient && HasRollout)
        // The name is a Service's. Agents don't read the DNS answers to a node's own network.
        && (Traffic != TrafficKind.LookupFirst || HasService && !IsHostClient);

    private bool IsFaultPossible => Fault switch
    {
        // Policies don't apply between a node and its own pods.
        FaultKind.Policy => !IsHostClient || Server == ServerPlace.OtherNode,
        FaultKind.ServerResets or FaultKind.ServerCloses => !IsUdp,
        FaultKind.ShortKeepAlive => Traffic == TrafficKind.ConnectionPool,
        FaultKind.AcceptQueueFull => OpensConnections,
        FaultKind.ServerPodDrops or FaultKind.ServerPodRejects => !IsOutside,
        // Packets between pods don't pass the node's firewall.
        FaultKind.NodeDrops or FaultKind.NodeRejects => IsOutside || IsHostClient,
        FaultKind.OutsideDrops or FaultKind.OutsideRejects => IsOutside,
        FaultKind.ClientPodDrops => !IsHostClient,
        FaultKind.LargePacketsLost => Traffic is TrafficKind.LargeRequests or TrafficKind.LargeReplies,
        FaultKind.NoSourcePort => OpensConnections && !IsHostClient,
        FaultKind.DnsError => Traffic == TrafficKind.LookupFirst,
        FaultKind.ClientPodRoute => !IsHostClient && !IsOutside,
        FaultKind.ServerPodRoute => !IsOutside,
        // A node's own attempts without a route leave only a counter, which all its programs share.
        _ => !HasBranch || IsOutside && !IsHostClient,
    };

    private bool CanBePartial => Fault switch
    {
        FaultKind.ServerHangs or FaultKind.ServerResets or FaultKind.ServerCloses or FaultKind.DnsError => true,
        // A pool would keep the connections that pass, and see no more failures.
        FaultKind.ServerPodDrops or FaultKind.ServerPodRejects or FaultKind.NodeDrops or FaultKind.NodeRejects or FaultKind.OutsideDrops
            or FaultKind.OutsideRejects => Traffic != TrafficKind.ConnectionPool,
        _ => false,
    };

    /// <summary>Each fault, each kind of traffic without a fault, and a few partial faults, in a random order.</summary>
    public static OracleCase[] Draw(int seed)
    {
        var random = new Random(seed);
        OracleCase[] cases =
        [
            .. Enum.GetValues<FaultKind>().Where(fault => fault != FaultKind.None).Select(fault => Draw(random, c => c.Fault == fault && !c.IsPartial)),
            .. Enum.GetValues<TrafficKind>().Select(traffic => Draw(random, c => c.Fault == FaultKind.None && c.Traffic == traffic)),
            .. Enumerable.Range(0, PartialCases).Select(_ => Draw(random, c => c.IsPartial)),
        ];
        random.Shuffle(cases);
        return cases;
    }

    public override string ToString() =>
        $"{Fault}{(IsPartial ? " (partial)" : "")}, {Traffic}, from {(IsHostClient ? "the host" : HasRollout ? "a replaced pod" : "a pod")} "
        + $"beside {(Node == 0 ? "Fabric's proxy" : "kube-proxy")} to {Server} {(HasService ? "through a Service" : "directly")}, "
        + $"{(IsV6 ? "IPv6" : "IPv4")}, variant {Variant}";

    private static OracleCase Draw(Random random, Func<OracleCase, bool> isWanted)
    {
        while (true)
        {
            var drawn = new OracleCase(Any<FaultKind>(), OneIn(2), Any<TrafficKind>(), random.Next(2), OneIn(3), Any<ServerPlace>(), OneIn(2), OneIn(2),
                OneIn(5), random.Next(Variants));
            if (drawn is { IsPlacePossible: true, IsFaultPossible: true } && (!drawn.IsPartial || drawn.CanBePartial) && isWanted(drawn))
                return drawn;
        }

        bool OneIn(int count) => random.Next(count) == 0;

        T Any<T>() where T : struct, Enum => random.GetItems(Enum.GetValues<T>(), 1)[0];
    }
}
