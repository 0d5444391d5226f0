using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.WhatIf.Agent;

/// <summary>What the agents know, beyond the Kubernetes API. Can be called on any thread.</summary>
internal interface IClusterRecords
{
    Task<ClusterLayout> ReadLayoutAsync();

    /// <param name="query">Its limit is replaced by each node's share.</param>
    Task<ClusterRecords> ReadAsync(RequestQuery query, CancellationToken cancellationToken);
}

/// <param name="Nodes">One for each node. That of a node which does not answer has a fault.</param>
/// <param name="Departed">The nodes that left the cluster in the period, and whose records are not archived.</param>
internal sealed record ClusterRecords(ImmutableArray<NodeRequests> Nodes, ImmutableArray<NodeName> Departed);

/// <summary>The requests of nodes whose agents don't answer, from a feature that keeps them elsewhere. Can be called on any thread.</summary>
public interface IArchivedRequests
{
    /// <param name="excludedNodes">The nodes to skip, because their agents have responded.</param>
    /// <returns>A result for each other node that can be read.</returns>
    Task<List<NodeRequests>> ReadAsync(IReadOnlySet<NodeName> excludedNodes, RequestQuery query, CancellationToken cancellationToken);
}
