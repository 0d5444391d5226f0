using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>An address, protocol and port on which a Service listens.</summary>
/// <param name="Address">For a node port, the unspecified address of its family.</param>
internal readonly record struct ServiceClaim(IpAddress Address, byte Protocol, ushort Port)
{
    private static readonly (IpAddress V4, IpAddress V6) Unspecified = (IpAddress.V4(0), IpAddress.V6(0));

    public bool IsNodePort => Address == Unspecified.V4 || Address == Unspecified.V6;

    public static ServiceClaim ForNodePort(bool isV6, byte protocol, ushort port) => new(isV6 ? Unspecified.V6 : Unspecified.V4, protocol, port);
}

/// <summary>Assigns each address and port to one Service, even if several claim it.</summary>
/// <remarks>
/// The API server keeps ClusterIPs and node ports unique, but <c>externalIPs</c> may contain any address. The API server's own Service takes precedence,
/// then a ClusterIP over other addresses, then an older Service over a newer one, so all nodes decide the same way.
/// </remarks>
internal sealed class ServiceClaims
{
    private readonly Dictionary<ServiceClaim, ServiceEntry> _owners = [];
    private readonly Dictionary<ServiceClaim, List<ServiceEntry>> _contested = [];

    public bool IsOwnedBy(ServiceClaim claim, ServiceEntry service) => _owners.GetValueOrDefault(claim) == service;

    /// <summary>The Service that owns a claimed address and port.</summary>
    public ServiceEntry OwnerOf(ServiceClaim claim) => _owners[claim];

    /// <param name="onLost">Called with the Service that loses the address and port.</param>
    public void Claim(ServiceClaim claim, ServiceEntry service, Action<ServiceEntry> onLost)
    {
        if (_owners.TryAdd(claim, service))
            return;
        var owner = _owners[claim];
        if (!_contested.TryGetValue(claim, out var claimants))
            _contested[claim] = claimants = [owner];
        claimants.Add(service);
        if (ComparePrecedence(service, owner, claim) > 0)
            return;
        _owners[claim] = service;
        onLost(owner);
    }

    /// <param name="onAcquired">Called with the Service that takes over the address and port.</param>
    public void Release(ServiceClaim claim, ServiceEntry service, Action<ServiceEntry> onAcquired)
    {
        var wasOwner = IsOwnedBy(claim, service);
        if (!_contested.TryGetValue(claim, out var claimants))
        {
            if (wasOwner)
                _owners.Remove(claim);
            return;
        }
        claimants.Remove(service);
        if (wasOwner)
        {
            var next = claimants.Aggregate((a, b) => ComparePrecedence(a, b, claim) < 0 ? a : b);
            _owners[claim] = next;
            onAcquired(next);
        }
        if (claimants.Count == 1)
            _contested.Remove(claim);
    }

    private static int ComparePrecedence(ServiceEntry a, ServiceEntry b, ServiceClaim claim)
    {
        var byKind = (b.IsApiServer, b.IsClusterAddress(claim.Address)).CompareTo((a.IsApiServer, a.IsClusterAddress(claim.Address)));
        var byAge = a.Definition!.Created.CompareTo(b.Definition!.Created);
        return byKind != 0 ? byKind : byAge != 0 ? byAge : string.CompareOrdinal(a.ToString(), b.ToString());
    }
}
