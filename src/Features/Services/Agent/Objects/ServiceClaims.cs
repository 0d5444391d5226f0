using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>An address, protocol and port on which a Service listens.</summary>
/// <param name="Address">For a node port, the unspecified address of its family.</param>
internal readonly record struct ServiceClaim(IpAddress Address, byte Protocol, ushort Port)
{
    private static readonly (IpAddress V4, IpAddress V6) Node = (IpAddress.V4(0), IpAddress.V6(0));

    public bool IsOfNode => Address == Node.V4 || Address == Node.V6;

    public static ServiceClaim OfNode(bool isV6, byte protocol, ushort port) => new(isV6 ? Node.V6 : Node.V4, protocol, port);
}

/// <summary>Assigns each address and port to one Service, even if several claim it.</summary>
/// <remarks>
/// The API server keeps ClusterIPs and node ports unique, but <c>externalIPs</c> may contain any address. A ClusterIP takes precedence over other addresses,
/// then an older Service over a newer one, so all nodes decide the same way.
/// </remarks>
internal sealed class ServiceClaims
{
    private readonly Dictionary<ServiceClaim, ServiceEntry> _holders = [];
    private readonly Dictionary<ServiceClaim, List<ServiceEntry>> _contested = [];

    public bool IsHeldBy(ServiceClaim place, ServiceEntry service) => _holders.GetValueOrDefault(place) == service;

    /// <summary>The Service that owns a claimed address and port.</summary>
    public ServiceEntry HolderOf(ServiceClaim place) => _holders[place];

    /// <param name="lost">Called with the Service that loses the address and port.</param>
    public void Claim(ServiceClaim place, ServiceEntry service, Action<ServiceEntry> lost)
    {
        if (_holders.TryAdd(place, service))
            return;
        var holder = _holders[place];
        if (!_contested.TryGetValue(place, out var all))
            _contested[place] = all = [holder];
        all.Add(service);
        if (Before(service, holder, place) > 0)
            return;
        _holders[place] = service;
        lost(holder);
    }

    /// <param name="won">Called with the Service that takes over the address and port.</param>
    public void Release(ServiceClaim place, ServiceEntry service, Action<ServiceEntry> won)
    {
        var wasHolder = IsHeldBy(place, service);
        if (!_contested.TryGetValue(place, out var all))
        {
            if (wasHolder)
                _holders.Remove(place);
            return;
        }
        all.Remove(service);
        if (wasHolder)
        {
            var next = all.Aggregate((a, b) => Before(a, b, place) < 0 ? a : b);
            _holders[place] = next;
            won(next);
        }
        if (all.Count == 1)
            _contested.Remove(place);
    }

    private static int Before(ServiceEntry a, ServiceEntry b, ServiceClaim place)
    {
        var byKind = b.IsClusterAddress(place.Address).CompareTo(a.IsClusterAddress(place.Address));
        var byAge = a.Definition!.Created.CompareTo(b.Definition!.Created);
        return byKind != 0 ? byKind : byAge != 0 ? byAge : string.CompareOrdinal(a.ToString(), b.ToString());
    }
}
