using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Tracks which nodes have endpoints of each Service. A cluster has many EndpointSlices, so it starts only on first use.</summary>
/// <remarks>Not thread-safe; use it on one event loop.</remarks>
internal sealed class EndpointNodes(SharedWatch<EndpointSliceObject> watch)
{
    private readonly SharedInformer<EndpointSliceObject, Slice> _slices = new(watch, Slice.ForService);
    private readonly ChangeSignal _firstUse = new();
    private (object Slices, ILookup<ObjectKey, Slice> ByService)? _cache;

    /// <param name="Ready">The nodes with endpoints that take new connections.</param>
    /// <param name="Terminating">The nodes with serving terminating endpoints; they count only if no endpoint is ready.</param>
    private sealed record Slice(ObjectKey Service, bool IsV6, ImmutableArray<NodeName> Ready, ImmutableArray<NodeName> Terminating)
    {
        public static Slice? ForService(EndpointSliceObject slice)
        {
            if (slice.Metadata.Labels?.GetValueOrDefault(EndpointSliceObject.ServiceNameLabel) is not { Length: > 0 } service
                || slice.AddressType is not ("IPv4" or "IPv6"))
                return null;
            ImmutableArray<SliceEndpoint> endpoints = slice.Endpoints ?? [];
            return new Slice(new ObjectKey(slice.Metadata.Namespace!, service), slice.AddressType == "IPv6",
                NodesOf(endpoints.Where(e => e.Conditions?.Ready != false)),
                NodesOf(endpoints.Where(e => e.Conditions is { Ready: false, Serving: true, Terminating: true })));
        }

        private static ImmutableArray<NodeName> NodesOf(IEnumerable<SliceEndpoint> endpoints) =>
            [.. endpoints.Select(e => e.NodeName).OfType<string>().Where(n => NodeName.Validate(n) is null).Distinct().Select(n => new NodeName(n)).Order()];
    }

    public ChangeSignal Changed => _slices.Changed;

    /// <summary>Whether all EndpointSlices have been read. The first call starts reading them.</summary>
    public bool StartAndCheckSynced()
    {
        _firstUse.Raise();
        return _slices.HasSynced;
    }

    public EndpointLocations ForService(string ns, string service)
    {
        if (_cache is not { } cached || !ReferenceEquals(cached.Slices, _slices.Objects))
            _cache = cached = (_slices.Objects, _slices.Objects.Values.ToLookup(s => s.Service));
        var byFamily = cached.ByService[new ObjectKey(ns, service)].ToLookup(s => s.IsV6);
        return new EndpointLocations(Nodes(byFamily[false]), Nodes(byFamily[true]));
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await _firstUse.NextAsync(cancellationToken);
        await _slices.RunAsync(cancellationToken);
    }

    private static ImmutableArray<NodeName> Nodes(IEnumerable<Slice> slices)
    {
        ImmutableArray<NodeName> ready = [.. slices.SelectMany(s => s.Ready).Distinct().Order()];
        return ready.IsEmpty ? [.. slices.SelectMany(s => s.Terminating).Distinct().Order()] : ready;
    }
}
