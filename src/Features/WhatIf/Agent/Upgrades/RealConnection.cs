using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>A recorded connection between its real ends, with what the last release's policies saw in their place.</summary>
/// <param name="Port">The server's own port.</param>
internal sealed record RealConnection(TrafficRecord Record, End Client, End Server, ushort Port)
{
    public TrafficFlow Flow => Record.Flow;

    public ConnectionTuple Tuple => new(Client.Address, Server.Address, Flow.Protocol, Port);

    /// <summary>The Service, node port or host port that the client dialled; null if it dialled the server.</summary>
    public string? Via { get; init; }

    /// <summary>The connection as egress rules saw it; null if they saw the server.</summary>
    public ConnectionTuple? Dialled { get; init; }

    /// <summary>The addresses that ingress rules may have seen; empty if they saw the client.</summary>
    public ImmutableArray<IpAddress> Masquerades { get; init; } = [];

    /// <summary>Whether a domain name can allow it: the client dialled the server itself, and that is outside the cluster.</summary>
    public bool LeavesCluster => Server is { Pod: null, Node: null } && Server.Address == Flow.RequestedAddress;

    public bool IsToOwnNode => Server is { PolicyPod: null, Node: not null } && Server.Node == Client.Node;

    /// <summary>Policies don't apply to a node's connections to its own pods, or to a pod that reaches itself.</summary>
    public bool IsExempt => Client.Address == Server.Address || Client is { PolicyPod: null, Node: not null } && Client.Node == Server.Node;

    public End SubjectOf(PolicyDirection direction) => direction == PolicyDirection.Egress ? Client : Server;

    public End PeerOf(PolicyDirection direction) => direction == PolicyDirection.Egress ? Server : Client;

    /// <returns>Null if no policy selects that end.</returns>
    public PolicyVerdict? Evaluate(StatePolicies policies, PolicyDirection direction)
    {
        policies.Evaluator.NamesOf = _ => LeavesCluster ? Flow.Target.Domains : [];
        return policies.Evaluate(SubjectOf(direction), direction, PeerOf(direction), Tuple, Flow.Network);
    }
}
