using Fabric.Entities;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.FlowRecords.Agent;

/// <summary>Finds the Service that the bridge serves at an address and port. Not thread-safe.</summary>
internal sealed class FrontendIndex
{
    // A node port has the unspecified address.
    private readonly Dictionary<(IpAddress, byte, ushort), uint> _frontends = [];
    private ServiceState _state = ServiceState.Empty;

    public void Update(ServiceState state)
    {
        if (ReferenceEquals(state, _state))
            return;
        var changes = state.ChangesSince(_state).Where(change => change.Old?.EqualsExceptEndpoints(change.New) != true).ToArray();
        foreach (var key in changes.Select(change => change.Old).OfType<ServiceFrontend>().SelectMany(KeysOf))
            _frontends.Remove(key);
        foreach (var frontend in changes.Select(change => change.New).OfType<ServiceFrontend>())
        {
            foreach (var key in KeysOf(frontend))
                _frontends[key] = frontend.Id;
        }
        _state = state;
    }

    public TrafficService? Find(uint id) => _state.Find(id) is { } frontend ? new TrafficService(NameOf(frontend), null, frontend.Port) : null;

    /// <returns>A Service without a name if the bridge serves none at that address.</returns>
    public TrafficService Find(IpAddress address, byte protocol, ushort port)
    {
        if (!_frontends.TryGetValue((address, protocol, port), out var id) && !_frontends.TryGetValue((Unspecified(address.IsV6), protocol, port), out id))
            return new TrafficService(null, address, port);
        // Omit a portal address: the host uses it internally to pass Service traffic to the bridge, and the client never sees it.
        return ServicePortal.Subnet(address.IsV6).Contains(address) ? Find(id)! : new TrafficService(NameOf(_state.Find(id)!), address, port);
    }

    private static IEnumerable<(IpAddress, byte, ushort)> KeysOf(ServiceFrontend frontend)
    {
        foreach (var address in frontend.Addresses)
            yield return (address.Address, frontend.Protocol, frontend.Port);
        if (frontend.NodePort != 0)
            yield return (Unspecified(frontend.IsV6), frontend.Protocol, frontend.NodePort);
        foreach (var portal in new[] { frontend.Portal(), frontend.Portal(isRestricted: true) })
            yield return (portal.Address, frontend.Protocol, portal.Port);
    }

    private static string NameOf(ServiceFrontend frontend) => $"{frontend.Namespace}/{frontend.Name}";

    private static IpAddress Unspecified(bool isV6) => isV6 ? IpAddress.V6(0) : IpAddress.V4(0);
}
