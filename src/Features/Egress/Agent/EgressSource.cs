using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Kubernetes.Pods;
using Fabric.VirtualIps;
using Fabric.VirtualIps.Agent;

namespace Fabric.Egress.Agent;

/// <summary>The cluster's egress objects as this node knows them. Used on the event loop.</summary>
public interface IEgressSource
{
    /// <summary>Raised after each change of the result of <see cref="Read"/>.</summary>
    ChangeSignal Changes { get; }

    /// <summary>All egress objects; null until they have been read. It is the same instance until something changes.</summary>
    EgressObjects? Read();
}

/// <summary>Combines the cluster's streams: which pods an EgressAddress selects, which addresses it has, and which nodes hold them.</summary>
internal sealed class ClusterEgress(StreamFollower<Egresses.State> stream, ClusterAssignments cluster) : IEgressSource
{
    private static readonly EgressObjects s_none = new([], []);

    private ((object, object, object)? Inputs, EgressObjects Result) _last = (null, s_none);
    private Dictionary<string, PodScope> _scopes = [];

    public ChangeSignal Changes => cluster.Changes;

    public EgressObjects? Read()
    {
        if (stream.State is not { } egresses || cluster is not { Addresses: { } addresses, State: { } assignments })
            return null;
        if (egresses.Objects.IsEmpty)
            return s_none;
        (object, object, object) inputs = (egresses.Objects, addresses.Allocations, assignments.ByAddress);
        if (_last.Inputs != inputs)
            _last = (inputs, Combine(egresses, addresses, assignments));
        return _last.Result;
    }

    private EgressObjects Combine(Egresses.State egresses, ClusterAddresses.State addresses, AddressAssignments.State assignments)
    {
        var (parsed, uids) = (_scopes, egresses.Objects.Values.Select(o => o.Uid).ToHashSet(StringComparer.Ordinal));
        _scopes = egresses.Objects.Values.Select(o => o.Pods).Distinct(StringComparer.Ordinal)
            .ToDictionary(text => text, text => parsed.GetValueOrDefault(text) ?? SelectorText.ReadScope(text), StringComparer.Ordinal);
        var addressesByUid = addresses.Allocations.SelectMany(h => h.Value.Select(use => (use.Owner.Uid, Address: h.Key)))
            .ToLookup(h => h.Uid, h => h.Address, StringComparer.Ordinal);
        return new EgressObjects(
        [
            .. egresses.Objects.Values.Select(o => new EgressObject(
                new EgressPath(o.Number, o.Name,
                    [.. addressesByUid[o.Uid].Select(a => new EgressIpAssignment(a, assignments.ByAddress.GetValueOrDefault(a)?.Node))]),
                _scopes[o.Pods], o.Since)),
        ], [.. addresses.Allocations.Where(h => !h.Value.Any(use => uids.Contains(use.Owner.Uid))).Select(h => h.Key)]);
    }
}
