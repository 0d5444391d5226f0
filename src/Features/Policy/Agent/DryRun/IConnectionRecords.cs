using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>The connections that this node has recorded. Another feature registers it; without one, policies can't be tested.</summary>
public interface IConnectionRecords
{
    /// <summary>Reads the last day's connections. Call this on the event loop.</summary>
    /// <param name="podFilter">Selects the pods whose connections are returned; null for all.</param>
    Task<ConnectionsResult> ReadConnectionsAsync(Func<RecordedPod, bool>? podFilter, int limit, CancellationToken cancellationToken);
}

/// <summary>The connections of nodes whose agents don't answer, from a feature that keeps them elsewhere. Can be called on any thread.</summary>
public interface IArchivedConnections
{
    /// <param name="excludedNodes">The nodes to skip, because their agents have responded.</param>
    /// <param name="podFilter">Selects the pods whose connections are returned; null for all.</param>
    /// <returns>A result for each other node that can be read.</returns>
    Task<List<ConnectionsResult>> ReadAsync(
        IReadOnlySet<NodeName> excludedNodes, Func<RecordedPod, bool>? podFilter, int limit, CancellationToken cancellationToken);
}
