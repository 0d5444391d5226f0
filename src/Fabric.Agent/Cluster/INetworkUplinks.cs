using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>The bridge ports that connect virtual networks to hosts outside the cluster.</summary>
public interface INetworkUplinks
{
    /// <summary>The network's uplink on this node; null if it has none.</summary>
    NetworkUplink? UplinkOf(Vni network);

    /// <summary>Waits briefly until the uplink of a joined network is in the journal, or it is known that this node has none.</summary>
    /// <returns>Why an expected uplink is still missing, and what to do; otherwise null.</returns>
    Task<string?> WaitForUplinkAsync(NetworkName network, CancellationToken cancellationToken);
}
