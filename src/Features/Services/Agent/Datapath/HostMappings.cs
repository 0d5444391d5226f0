using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>The host's DNAT mappings for node ports, external IPs and LoadBalancer IPs. They lead into the bridge, and list no pod-network endpoint.</summary>
/// <remarks>
/// One exception keeps the client's address for externalTrafficPolicy Local: if all local endpoints are on the host network, their replies bypass the
/// bridge, so the mapping leads straight to one of them. Not thread-safe; lives on the event loop.
/// </remarks>
internal sealed class HostMappings
{
    private readonly SortedDictionary<uint, ImmutableArray<ServiceMapping>> _byFrontend = [];
    private BridgeEvent.BridgeConfigured? _bridge;
    private ServiceState _lastState = ServiceState.Empty;
    private ImmutableArray<ServiceMapping> _all = [];

    /// <returns>The same array instance as long as nothing has changed; null if the bridge does not serve the host.</returns>
    public ImmutableArray<ServiceMapping>? Update(BridgeEvent.BridgeConfigured bridge, ServiceState services)
    {
        if (services.Scope != ServiceScope.All)
            return null;
        if (!ReferenceEquals(bridge, _bridge))
        {
            (_bridge, _lastState) = (bridge, ServiceState.Empty);
            _byFrontend.Clear();
            _all = [];
        }
        if (ReferenceEquals(services, _lastState))
            return _all;
        var hostAddresses = LocalNodeAddresses.Of(bridge).ToHashSet();
        var hasChanged = false;
        foreach (var change in services.ChangesSince(_lastState))
        {
            var id = (change.New ?? change.Old)!.Id;
            ImmutableArray<ServiceMapping> mappings = change.New is { } frontend ? [.. MappingsOf(frontend, hostAddresses)] : [];
            if (mappings.SequenceEqual(_byFrontend.GetValueOrDefault(id, [])))
                continue;
            hasChanged = true;
            if (mappings.IsEmpty)
                _byFrontend.Remove(id);
            else
                _byFrontend[id] = mappings;
        }
        _lastState = services;
        return _all = hasChanged ? [.. _byFrontend.Values.SelectMany(m => m)] : _all;
    }

    private static IEnumerable<ServiceMapping> MappingsOf(ServiceFrontend frontend, HashSet<IpAddress> hostAddresses)
    {
        // A portal is the internal address and port to which the host translates a frontend's connections, so that they enter the bridge.
        var portal = frontend.Portal();
        var local = frontend.ExternalPolicy == TrafficPolicy.Local ? frontend.EndpointsFor(TrafficPolicy.Local).ToArray() : [];
        // The policy Local is for external clients. The node's own connections get all endpoints, which the bridge chooses from.
        var unrestricted = local.Length > 0 && local.All(e => hostAddresses.Contains(e.Address))
            ? new ServiceMapping(frontend.Protocol, null, frontend.NodePort, local[0].Address, local[0].Port, HostTarget: portal)
            : new ServiceMapping(frontend.Protocol, null, frontend.NodePort, portal.Address, portal.Port);
        if (frontend.NodePort != 0)
            yield return unrestricted;
        var restricted = frontend.Portal(isRestricted: true);
        foreach (var address in frontend.Addresses.Where(a => a.Kind != ServiceAddressKind.Cluster))
        {
            yield return address.Kind == ServiceAddressKind.LoadBalancer && frontend.SourceRanges is not null
                ? new ServiceMapping(frontend.Protocol, address.Address, frontend.Port, restricted.Address, restricted.Port)
                : unrestricted with { Address = address.Address, Port = frontend.Port };
        }
    }
}
