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
    private readonly Dictionary<ServiceClaim, ServiceEntry> _owners = [];
    private readonly Dictionary<ServiceClaim, List<ServiceEntry>> _contested = [];

    public bool IsHeldBy(ServiceClaim place, ServiceEntry service) => _owners.GetValueOrDefault(place) == service;

    /// <summary>The Service that owns a claimed address and port.</summary>
    public ServiceEntry HolderOf(ServiceClaim place) => _owners[place];

    /// <param name="lost">Called with the Service that loses the address and port.</param>
    public void Claim(ServiceClaim place, ServiceEntry service, Action<ServiceEntry> lost)
    {
        if (_owners.TryAdd(place, service))
            return;
        var owner = _owners[place];
        if (!_contested.TryGetValue(place, out var all))
            _contested[place] = all = [owner];
        all.Add(service);
        if (ComparePrecedence(service, owner, place) > 0)
            return;
        _owners[place] = service;
        lost(owner);
    }

    /// <param name="won">Called with the Service that takes over the address and port.</param>
    public void Release(ServiceClaim place, ServiceEntry service, Action<ServiceEntry> won)
    {
        var wasOwner = IsHeldBy(place, service);
        if (!_contested.TryGetValue(place, out var all))
        {
            if (wasOwner)
                _owners.Remove(place);
            return;
        }
        all.Remove(service);
        if (wasOwner)
        {
            var next = all.Aggregate((a, b) => ComparePrecedence(a, b, place) < 0 ? a : b);
            _owners[place] = next;
            won(next);
        }
        if (all.Count == 1)
            _contested.Remove(place);
    }

    private static int ComparePrecedence(ServiceEntry a, ServiceEntry b, ServiceClaim place)
    {
        var byKind = b.IsClusterAddress(place.Address).CompareTo(a.IsClusterAddress(place.Address));
        var byAge = a.Definition!.Created.CompareTo(b.Definition!.Created);
        return byKind != 0 ? byKind : byAge != 0 ? byAge : string.CompareOrdinal(a.ToString(), b.ToString());
    }
}
