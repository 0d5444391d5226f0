using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>A resolved source or destination: a set of pods or addresses, or a Service.</summary>
/// <param name="Name">The display name.</param>
internal sealed record ResolvedEndpoint(string Name, ImmutableArray<ConnectionEnd> Instances)
{
    public ServiceTimeline? Service { get; init; }

    /// <summary>The address that the user specified. For a Service, it is one of the Service's addresses or a node's.</summary>
    public IpAddress? Address { get; init; }

    /// <summary>The name that a client looks up first.</summary>
    public string? Domain { get; init; }

    /// <summary>The name of a Service that the client asks for, if that is an alias or does not exist.</summary>
    public string? ServiceName { get; init; }

    /// <summary>Whether a query without a port tests ping, rather than the recorded ports.</summary>
    public bool DefaultsToPing { get; init; }

    /// <summary>A caveat about how the name was resolved.</summary>
    public string? Note { get; init; }
}

/// <summary>The connections to diagnose.</summary>
/// <param name="Protocol">Null if none was named; the same for the port.</param>
internal sealed record ConnectionQuery(ResolvedEndpoint Source, ResolvedEndpoint Target, PacketProtocol? Protocol, ushort? Port, bool IsEstablished = false)
{
    /// <summary>The scheme of the destination's URL; null if it was not given as one.</summary>
    public string? Scheme { get; init; }

    public bool ExpectsTls => Scheme is "https" or "wss" or "tls" or "grpcs" or "rediss" or "amqps" or "ldaps";
}
