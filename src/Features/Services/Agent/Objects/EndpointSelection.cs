using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>The endpoints of one Service port in one IP family, as <see cref="ServiceRouting"/> chooses them for this node.</summary>
internal sealed class EndpointSelection
{
    private readonly Dictionary<(IpAddress Address, ushort Port), EndpointTraits> _found = [];
    private readonly EndpointTraits _forCluster, _forLocal;
    private readonly int _maxEndpoints;

    public EndpointSelection(IEnumerable<SliceDefinition> slices, PortDefinition port, bool isV6, int maxEndpoints)
    {
        _maxEndpoints = maxEndpoints;
        foreach (var slice in slices.Where(s => s.IsV6 == isV6))
        {
            foreach (var target in slice.Ports)
            {
                if ((target.Name, target.Protocol) != (port.Name, port.Protocol))
                    continue;
                foreach (var endpoint in slice.Endpoints)
                {
                    var key = (endpoint.Address, target.Port);
                    if (!_found.TryGetValue(key, out var other) || other < endpoint.Traits)
                        _found[key] = endpoint.Traits;
                }
            }
        }
        _forCluster = ServiceRouting.RequiredTraits(TrafficPolicy.Cluster, _found.Values);
        _forLocal = ServiceRouting.RequiredTraits(TrafficPolicy.Local, _found.Values);
    }

    /// <summary>Whether no node has an endpoint.</summary>
    public bool IsEmpty => _found.Count == 0;

    /// <param name="usesCluster">Whether any connection gets endpoints by <see cref="TrafficPolicy.Cluster"/>.</param>
    public ImmutableArray<ServiceEndpoint> Select(bool usesCluster)
    {
        var chosen = new List<ServiceEndpoint>(_found.Count);
        foreach (var ((address, number), traits) in _found)
        {
            var use = (usesCluster && traits.HasFlag(_forCluster) ? EndpointUse.Cluster : 0) | (traits.HasFlag(_forLocal) ? EndpointUse.Local : 0);
            if (use != 0)
                chosen.Add(new ServiceEndpoint(address, number, use | (traits.HasFlag(EndpointTraits.IsReady) ? 0 : EndpointUse.Terminating)));
        }
        if (chosen.Count > _maxEndpoints)
            chosen = [.. chosen.OrderByDescending(e => e.IsLocal).ThenBy(e => e).Take(_maxEndpoints)];
        chosen.Sort();
        return [.. chosen];
    }

    /// <summary>The ready endpoints of other nodes that topology hints keep out of <see cref="Select"/>; null if there are none.</summary>
    public ImmutableArray<ServiceEndpoint>? HintedAway()
    {
        var removed = _found.Where(e => e.Value.HasFlag(EndpointTraits.IsReady) && !e.Value.HasFlag(_forCluster) && !e.Value.HasFlag(_forLocal))
            .Select(e => new ServiceEndpoint(e.Key.Address, e.Key.Port)).Order().Take(_maxEndpoints).ToImmutableArray();
        return removed.IsEmpty ? null : removed;
    }
}
