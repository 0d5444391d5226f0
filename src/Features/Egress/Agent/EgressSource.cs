using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Kubernetes.Pods;
using Fabric.VirtualIps.Agent;

namespace Fabric.Egress.Agent;

/// <summary>The cluster's egress objects as this node knows them. Used on the event loop.</summary>
public interface IEgressSource
{
    /// <summary>Raised after each change of the result of <see cref="Read"/>.</summary>
    ChangeSignal Changes { get; }

    /// <summary>All egress objects; null until they have been read.</summary>
    EgressObjects? Read();
}

/// <summary>Combines the cluster's streams: which pods an EgressAddress selects, which addresses it has, and which nodes hold them.</summary>
internal sealed class ClusterEgress(StreamFollower<Egresses.State> stream, ClusterAssignments cluster) : IEgressSource
{
    private static readonly EgressObjects s_none = new([], []);

    public ChangeSignal Changes => cluster.Changes;

    public EgressObjects? Read()
    {
        if (stream.State is not { } egresses || cluster is not { Addresses: { } addresses, State: { } assignments })
            return null;
        if (egresses.Objects.IsEmpty)
            return s_none;
        var addressesByUid = addresses.Allocations.SelectMany(h => h.Value.Select(use => (use.Owner.Uid, Address: h.Key)))
            .ToLookup(h => h.Uid, h => h.Address, StringComparer.Ordinal);
        return new EgressObjects(
        [
            .. egresses.Objects.Values.Select(o => new EgressObject(
                new EgressPath(o.Number, o.Name,
                    [.. addressesByUid[o.Uid].Select(a => new EgressIpAssignment(a, assignments.ByAddress.GetValueOrDefault(a)?.Node))]),
                SelectorText.ReadScope(o.Pods), o.Since)),
        ], [.. addresses.Allocations.Where(h => !h.Value.Any(use => egresses.Find(use.Owner.Uid) is not null)).Select(h => h.Key)]);
    }
}
