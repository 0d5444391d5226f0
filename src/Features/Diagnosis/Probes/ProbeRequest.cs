using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>What a node's agent is asked to try from one of its pods, or from its own network.</summary>
/// <param name="Source">The client's address.</param>
/// <param name="Port">The dialled port; 0 to try no connection.</param>
public sealed record ProbeRequest(string User, IpAddress Source, ushort Port)
{
    public const string Path = "/v1/probe", Parameter = "request";
    public const int MaxTargets = 16, MaxResolvers = 8;

    /// <summary>Only TCP has a handshake that is no request. For other protocols, the path is tried with pings.</summary>
    public bool IsTcp { get; init; }

    /// <summary>The dialled address first, and then the endpoints. If there are none, the name's addresses are tried.</summary>
    public ImmutableArray<ProbeEndpoint> Targets { get => field.IsDefault ? [] : field; init; }

    /// <summary>The name to look up.</summary>
    public string? Name { get; init; }

    /// <summary>Whether the client itself uses <see cref="Name"/>, so that a certificate must match it.</summary>
    public bool IsClientsName { get; init; }

    /// <summary>The resolvers that the client has been seen to ask, or else the cluster's. The Pod's spec may name others.</summary>
    public ImmutableArray<IpAddress> Resolvers { get => field.IsDefault ? [] : field; init; }

    public ImmutableArray<ProbeEndpoint> ResolverReplicas { get => field.IsDefault ? [] : field; init; }

    /// <summary>Whether to look for the routers on the way. Inside the cluster there are none, and the server's node would record each attempt.</summary>
    public bool TracesRoute { get; init; }

    public bool ExpectsTls { get; init; }
}

public sealed record ProbeEndpoint(IpAddress Address, ushort Port);
