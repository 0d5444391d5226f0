using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Agent.CniSpec;

/// <summary>An interface that a pod's annotation asks for beside the one that the runtime attaches.</summary>
/// <param name="Place">Where it stands, for messages: the annotation, its pod and the element.</param>
/// <param name="Network">Null: the default network.</param>
/// <param name="Address">Null: the next free one.</param>
/// <param name="Mac">Null: derived.</param>
/// <param name="Gateway">Null: the network's.</param>
/// <param name="IsDefaultGateway">Whether the pod's default route leads out of this interface.</param>
/// <param name="Routes">Further routes out of it.</param>
public sealed record FurtherInterface(
    string Place,
    InterfaceName Name,
    NetworkName? Network,
    IpAddress? Address,
    MacAddress? Mac,
    IpAddress? Gateway,
    bool IsDefaultGateway,
    ImmutableArray<WantedRoute> Routes)
{
    /// <summary>All routes out of this interface, its default routes included.</summary>
    public ImmutableArray<WantedRoute> AllRoutes => [.. DefaultRoutes, .. Routes];

    /// <summary>With a gateway, one of its family; else one of each, of which those count that the network has a gateway for.</summary>
    public ImmutableArray<WantedRoute> DefaultRoutes => !IsDefaultGateway ? []
        : Gateway is { } gateway ? [new WantedRoute(new Cidr(gateway.IsV6 ? IpAddress.V6(0) : IpAddress.V4(0), 0), gateway)]
        : [new WantedRoute(new Cidr(IpAddress.V4(0), 0), null), new WantedRoute(new Cidr(IpAddress.V6(0), 0), null)];

    /// <summary>What a repeated ADD must ask for again, as text.</summary>
    public string Digest(string configuration)
    {
        var routes = string.Join(",", AllRoutes.Select(r => $"{r.Destination}>{r.Gateway}"));
        return $"{configuration};interface={Name};network={Network};address={Address};mac={Mac};routes={routes}";
    }
}

/// <summary>A route that a pod is to have.</summary>
/// <param name="Gateway">Null: that of the interface's network.</param>
public sealed record WantedRoute(Cidr Destination, IpAddress? Gateway);

/// <summary>All that a pod's annotations ask for in the manner of ovn4nfv.</summary>
/// <param name="Own">Address and MAC for the runtime's own interface; null if none are asked for.</param>
/// <param name="OwnRoutes">Further routes out of the runtime's own interface.</param>
public sealed record FurtherInterfaces(
    FurtherInterface? Own, ImmutableArray<WantedRoute> OwnRoutes, ImmutableArray<FurtherInterface> Others)
{
    public static FurtherInterfaces None { get; } = new(null, [], []);

    public bool IsEmpty => Own is null && OwnRoutes.IsEmpty && Others.IsEmpty;
}
