using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>How a node or a pod routes an address.</summary>
/// <param name="Device">Null if there is no route, or one that rejects the packets.</param>
/// <param name="Source">Its own address on that route.</param>
public sealed record RouteScan(DateTimeOffset At, IpAddress Target, [property: Redact(Sensitive.Name)] string? Device = null,
    IpAddress? Gateway = null, IpAddress? Source = null, bool IsLinkDown = false, bool IsBridge = false)
{
    /// <summary>The destination of the matching route.</summary>
    public Cidr? Prefix { get; init; }

    /// <summary>The route or routing rule that rejects the packets, as <c>ip</c> prints it.</summary>
    public string? RejectedBy { get; init; }

    /// <summary>Whether the address is the node's or the pod's own.</summary>
    public bool IsLocal { get; init; }

    /// <summary>Null if the next hop has no neighbor entry.</summary>
    public NextHop? NextHop { get; init; }
}

/// <summary>The neighbor entry of a route's gateway, or of a destination on the link.</summary>
/// <param name="Mac">Null if the neighbor has not answered.</param>
public sealed record NextHop(IpAddress Address, MacAddress? Mac = null, bool IsPermanent = false);
