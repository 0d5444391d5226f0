namespace Fabric.Policy.Agent;

/// <summary>The connections that this node has recorded. Another feature registers it; without one, policies can't be tested.</summary>
public interface IConnectionRecords
{
    /// <summary>Reads the last day's connections. Call this on the event loop.</summary>
    /// <param name="podFilter">Selects the pods whose connections are returned; null for all.</param>
    Task<ConnectionsResult> ReadConnectionsAsync(Func<RecordedPod, bool>? podFilter, int limit, CancellationToken cancellationToken);
}
