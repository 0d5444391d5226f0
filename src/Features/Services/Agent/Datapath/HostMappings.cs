using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>The addresses and ports outside the Service CIDRs that the host forwards to the bridge. With one exception, endpoints don't affect them.</summary>
/// <remarks>
/// A host-network endpoint must see the source addresses of external clients if its Service requires that. Its replies bypass the bridge, so their requests
/// bypass it too. Not thread-safe; lives on the event loop.
/// </remarks>
internal sealed class HostMappings
{
    private readonly SortedDictionary<uint, ImmutableArray<ServiceMapping>> _byFrontend = [];
    private BridgeEvent.BridgeConfigured? _bridge;
    private ServiceState _seen = ServiceState.Empty;
    private ImmutableArray<ServiceMapping> _all = [];

    /// <returns>The same array instance as long as nothing has changed; null if the bridge does not serve the host.</returns>
    public ImmutableArray<ServiceMapping>? For(BridgeEvent.BridgeConfigured bridge, ServiceState services)
    {
        if (services.Scope != ServiceScope.All)
            return null;
        if (!ReferenceEquals(bridge, _bridge))
        {
            (_bridge, _seen) = (bridge, ServiceState.Empty);
            _byFrontend.Clear();
            _all = [];
        }
        if (ReferenceEquals(services, _seen))
            return _all;
        var own = OwnAddresses.Of(bridge).ToHashSet();
        var hasChanged = false;
        foreach (var change in services.ChangesSince(_seen))
        {
            var id = (change.New ?? change.Old)!.Id;
            ImmutableArray<ServiceMapping> mappings = change.New is { } frontend ? [.. Of(frontend, own)] : [];
            if (mappings.SequenceEqual(_byFrontend.GetValueOrDefault(id, [])))
                continue;
            hasChanged = true;
            if (mappings.IsEmpty)
                _byFrontend.Remove(id);
            else
                _byFrontend[id] = mappings;
        }
        _seen = services;
        return _all = hasChanged ? [.. _byFrontend.Values.SelectMany(m => m)] : _all;
    }

    private static IEnumerable<ServiceMapping> Of(ServiceFrontend frontend, HashSet<IpAddress> own)
    {
        // A portal is the internal address and port to which the host translates a frontend's connections, so that they enter the bridge.
        var portal = frontend.Portal();
        var here = frontend.ExternalPolicy == TrafficPolicy.Local ? frontend.EndpointsBy(TrafficPolicy.Local).ToArray() : [];
        // The policy Local is for external clients. The node's own connections get all endpoints, which the bridge chooses from.
        var open = here.Length > 0 && here.All(e => own.Contains(e.Address))
            ? new ServiceMapping(frontend.Protocol, null, frontend.NodePort, here[0].Address, here[0].Port, ForNode: portal)
            : new ServiceMapping(frontend.Protocol, null, frontend.NodePort, portal.Address, portal.Port);
        if (frontend.NodePort != 0)
            yield return open;
        var restricted = frontend.Portal(isRestricted: true);
        foreach (var address in frontend.Addresses.Where(a => a.Kind != ServiceAddressKind.Cluster))
        {
            yield return address.Kind == ServiceAddressKind.LoadBalancer && frontend.SourceRanges is not null
                ? new ServiceMapping(frontend.Protocol, address.Address, frontend.Port, restricted.Address, restricted.Port)
                : open with { Address = address.Address, Port = frontend.Port };
        }
    }
}
