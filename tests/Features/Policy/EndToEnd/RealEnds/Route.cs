using System.Net;

namespace Fabric.EndToEnd.RealEnds;

/// <summary>The kind of address that a client dials.</summary>
internal enum Dialled
{
    Server,
    ClusterIp,
    NodePort,
    HostPort,
    LoadBalancerIp,
    ExternalIp,
}

internal enum Traffic
{
    /// <summary>With several full-size segments in each direction, so it needs path MTU discovery where a link is narrow.</summary>
    Tcp,
    Udp,
    FragmentedUdp,

    /// <summary>The server's kernel answers with an ICMP error.</summary>
    UdpToClosedPort,
}

/// <summary>One of the addresses at which a client reaches a server.</summary>
/// <param name="Port">The dialled port. The next one leads to the server's closed port.</param>
internal sealed record Route(End Client, End Server, Dialled Dialled, DualAddress Address, int Port)
{
    public LabService? Service { get; init; }

    /// <summary>The node that has the dialled port, or to which the router sends the address.</summary>
    public EndToEndNode? Entry { get; init; }

    /// <summary>The domain name by which the client finds the address.</summary>
    public string? Name { get; init; }

    /// <summary>A node that dials a port of another node is an external client there.</summary>
    public bool IsFromOtherNode => Client.Kind == EndKind.Node && Dialled is (Dialled.NodePort or Dialled.HostPort) && Entry != Client.Node;

    /// <summary>The dialled address, for grouping.</summary>
    public string Kind => Name is null ? $"{Dialled}" : "Name";

    public override string ToString() =>
        $"{Client} to {Server} by {Dialled}{(Service is null ? "" : $" of {Service.Name}")}{(Entry is null ? "" : $" at {Entry.Lab.Name}")}"
        + (Name is null ? "" : $" as {Name}");
}

/// <summary>One connection.</summary>
internal sealed record Case(Route Route, bool IsV6, Traffic Traffic)
{
    public IPEndPoint Target => new(Route.Address[IsV6], Route.Port + (Traffic == Traffic.UdpToClosedPort ? 1 : 0));

    public TargetPort TargetPort => new(Traffic != Traffic.Tcp, Traffic == Traffic.UdpToClosedPort ? TargetPort.Closed : TargetPort.Open);

    public override string ToString() => $"{Route}, {Traffic} to {Target}";
}

internal sealed record TargetPort(bool IsUdp, int Number)
{
    public const int Open = 8080, Closed = Open + 1;

    public string Protocol => IsUdp ? "UDP" : "TCP";

    /// <summary>The ports of each Service and pod, if the first has this number.</summary>
    public static TargetPort[] From(int first) => [new(false, first), new(true, first), new(true, first + 1)];
}
