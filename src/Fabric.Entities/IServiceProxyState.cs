using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>The state of a feature that replaces kube-proxy. The gateway's routes and the conntrack zones depend on its scope.</summary>
public interface IServiceProxyState : IStateSlice
{
    /// <summary>The clients whose connections to Services the bridge translates: none, the node's pods, or all.</summary>
    ServiceScope Scope { get; }

    /// <summary>Whether it has read the cluster's Services since the agent started.</summary>
    bool HasSynced { get; }

    /// <summary>The ClusterIPs, external IPs and LoadBalancer IPs that it serves.</summary>
    IEnumerable<IpAddress> Addresses { get; }

    /// <summary>The endpoints of the API server's Service.</summary>
    IEnumerable<(IpAddress Address, ushort Port)> ApiServers { get; }
}
