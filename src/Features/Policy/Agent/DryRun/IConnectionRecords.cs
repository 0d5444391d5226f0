namespace Fabric.Policy.Agent;

/// <summary>The connections that this node has recorded. Another feature registers it; without one, policies can't be tested.</summary>
public interface IConnectionRecords
{
    /// <summary>Call this on the event loop.</summary>
    /// <param name="isWanted">Selects the pods whose connections are returned; null for all.</param>
    Task<ConnectionsAnswer> ReadConnectionsAsync(Func<RecordedPod, bool>? isWanted, int limit, CancellationToken cancellationToken);
}
