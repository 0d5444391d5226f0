using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The addresses outside the pod network that this node needs now. A range that Fabric routes or announces must not take them.</summary>
public interface INodeDependencies
{
    ChangeSignal Changed { get; }

    /// <summary>Whether each source has answered or failed since the agent's start.</summary>
    bool HasSynced { get; }

    /// <summary>The ranges of the Services' ClusterIPs.</summary>
    IEnumerable<Cidr> ServiceCidrs { get; }

    /// <summary>The API servers, the cluster store and the default routers, each with its purpose.</summary>
    ImmutableSortedDictionary<IpAddress, string> Essential { get; }

    /// <summary>The node's DNS servers, and the hosts to which it has opened TCP connections. Reading them takes time, so check only new ranges.</summary>
    Task<ImmutableArray<UsedRange>> ReadContactedAsync(CancellationToken cancellationToken);
}
