using System.Net;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>A connection, by its first packet as it reaches a pod or leaves one.</summary>
/// <param name="Protocol">TCP, UDP, SCTP or ICMP, which has no port.</param>
internal sealed record Connection(IPAddress Source, IPAddress Destination, string Protocol, int Port)
{
    /// <summary>The node that begins it itself, as a kubelet does with its probes; null: a pod, or somebody outside.</summary>
    public string? FromNode { get; init; }

    /// <summary>The node that it goes to, and none of its pods.</summary>
    public string? ToNode { get; init; }

    /// <summary>The virtual network that it is on; null: the default network.</summary>
    public string? Network { get; init; }

    /// <summary>The pod has asked a Service of another proxy, and its host has put the address of an endpoint into the packet.</summary>
    public bool IsToService { get; init; }
}
