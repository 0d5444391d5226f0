using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Agent.CniSpec;

/// <summary>A secondary interface that a pod's annotation requests in addition to the one that the runtime attaches.</summary>
/// <param name="Location">Where it is defined, for messages: the annotation, its pod and the element.</param>
/// <param name="Network">Null: the default network.</param>
/// <param name="Address">Null: the next free one.</param>
/// <param name="Mac">Null: derived from the attachment's id.</param>
/// <param name="Gateway">Null: the network's.</param>
/// <param name="IsDefaultGateway">Whether the pod's default route uses this interface.</param>
/// <param name="Routes">Additional routes through this interface.</param>
public sealed record SecondaryInterface(
    string Location,
    InterfaceName Name,
    NetworkName? Network,
    IpAddress? Address,
    MacAddress? Mac,
    IpAddress? Gateway,
    bool IsDefaultGateway,
    ImmutableArray<RequestedRoute> Routes)
{
    /// <summary>All routes through this interface, its default routes included.</summary>
    public ImmutableArray<RequestedRoute> AllRoutes => [.. DefaultRoutes, .. Routes];

    /// <summary>With a gateway, one default route of its family. Otherwise one per family, which applies only if the network has such a gateway.</summary>
    public ImmutableArray<RequestedRoute> DefaultRoutes => !IsDefaultGateway ? []
        : Gateway is { } gateway ? [new RequestedRoute(new Cidr(gateway.IsV6 ? IpAddress.V6(0) : IpAddress.V4(0), 0), gateway)]
        : [new RequestedRoute(new Cidr(IpAddress.V4(0), 0), null), new RequestedRoute(new Cidr(IpAddress.V6(0), 0), null)];

    /// <summary>The settings that a repeated ADD must match, as text.</summary>
    public string Digest(string configuration)
    {
        var routes = string.Join(",", AllRoutes.Select(r => $"{r.Destination}>{r.Gateway}"));
        return $"{configuration};interface={Name};network={Network};address={Address};mac={Mac};routes={routes}";
    }
}

/// <summary>A route that a pod should have.</summary>
/// <param name="Gateway">Null: the gateway of the interface's network.</param>
public sealed record RequestedRoute(Cidr Destination, IpAddress? Gateway);

/// <summary>The interfaces and routes that a pod's ovn4nfv-style annotations request.</summary>
/// <param name="Primary">Address and MAC for the primary interface; null if none are requested.</param>
/// <param name="PrimaryRoutes">Additional routes through the primary interface.</param>
public sealed record RequestedInterfaces(
    SecondaryInterface? Primary, ImmutableArray<RequestedRoute> PrimaryRoutes, ImmutableArray<SecondaryInterface> Secondaries)
{
}
