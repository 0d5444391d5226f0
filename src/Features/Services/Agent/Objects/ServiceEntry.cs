using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>The known state of one Service, and the ids of its frontends.</summary>
internal sealed class ServiceEntry(string ns, string name)
{
    public string Namespace => ns;

    public string Name => name;

    /// <summary>Null: it is not known, or nodes do not serve it.</summary>
    public ServiceDefinition? Definition { get; set; }

    /// <summary>Sorted by EndpointSlice name, so that equal input gives equal output.</summary>
    public ImmutableSortedDictionary<string, SliceDefinition> Slices { get; set; } = None;

    /// <summary>The ids of its frontends.</summary>
    public List<(FrontendKey Key, uint Id)> Ids { get; } = [];

    public bool IsEmpty => Definition is null && Slices.IsEmpty && Ids.Count == 0;

    private static ImmutableSortedDictionary<string, SliceDefinition> None { get; } =
        ImmutableSortedDictionary.Create<string, SliceDefinition>(StringComparer.Ordinal);

    public bool IsClusterAddress(IpAddress address) =>
        Definition is { } known && known.Addresses.Any(a => a.Kind == ServiceAddressKind.Cluster && a.Address == address);

    /// <summary>The addresses and ports that the Service claims.</summary>
    public IEnumerable<ServiceClaim> Places => Definition is not { } known ? [] :
        from port in known.Ports
        from claim in known.Addresses.Select(a => new ServiceClaim(a.Address, port.Protocol, port.Port))
            .Concat(port.NodePort == 0 ? [] : known.Addresses.Where(a => a.Kind == ServiceAddressKind.Cluster)
                .Select(a => ServiceClaim.OfNode(a.Address.IsV6, port.Protocol, port.NodePort)))
        select claim;

    /// <summary>The frontends by which a node serves it, with the id 0.</summary>
    public IEnumerable<ServiceFrontend> Frontends(ServiceClaims places) => Definition is not { } known ? [] :
        from address in known.Addresses
        where address.Kind == ServiceAddressKind.Cluster
        from port in known.Ports
        where places.IsHeldBy(new ServiceClaim(address.Address, port.Protocol, port.Port), this)
        select Frontend(known, port, address.Address.IsV6, places);

    /// <summary>The problems of the Service and its EndpointSlices.</summary>
    public IEnumerable<ServiceProblem> Problems(ServiceClaims places)
    {
        foreach (var problem in (Definition?.Problems ?? []).Concat(Slices.Values.SelectMany(s => s.Problems)))
            yield return problem;
        foreach (var claim in Places.Where(claim => !places.IsHeldBy(claim, this)))
        {
            yield return new ServiceProblem(claim.IsOfNode ? "its node port" : $"its address {claim.Address}, port", $"{claim.Port}",
                $"Service {places.HolderOf(claim)} already uses it; change the address or port of one of them");
        }
        foreach (var port in Definition?.Ports ?? [])
        {
            var count = Slices.Values.Where(s => s.Ports.Any(p => (p.Name, p.Protocol) == (port.Name, port.Protocol))).GroupBy(s => s.IsV6)
                .Select(family => family.Sum(s => s.Endpoints.Length)).DefaultIfEmpty().Max();
            if (count > ServiceFrontend.MaxEndpoints)
                yield return new ServiceProblem("its number of endpoints", $"{count}", $"only {ServiceFrontend.MaxEndpoints} are used; split the Service");
        }
    }

    public override string ToString() => $"{ns}/{name}";

    private ServiceFrontend Frontend(ServiceDefinition known, PortDefinition port, bool isV6, ServiceClaims places)
    {
        ImmutableArray<ServiceAddress> addresses =
        [
            .. known.Addresses.Where(a => a.Address.IsV6 == isV6 && places.IsHeldBy(new ServiceClaim(a.Address, port.Protocol, port.Port), this)),
        ];
        var nodePort = port.NodePort != 0 && places.IsHeldBy(ServiceClaim.OfNode(isV6, port.Protocol, port.NodePort), this) ? port.NodePort : (ushort)0;
        var isExternal = addresses.Length > 1 || nodePort != 0;
        var usesCluster = known.InternalPolicy == TrafficPolicy.Cluster || isExternal;
        var endpoints = EndpointChoice.Of(Slices.Values, port, isV6, usesCluster);
        return new ServiceFrontend(0, ns, name, port.Name, port.Protocol, port.Port, addresses, nodePort, endpoints)
        {
            HasOnlyRemoteEndpoints = endpoints.IsEmpty && !EndpointChoice.Of(Slices.Values, port, isV6, usesCluster: true).IsEmpty,
            AffinitySeconds = known.AffinitySeconds,
            InternalPolicy = known.InternalPolicy,
            ExternalPolicy = known.ExternalPolicy,
            SourceRanges = known.SourceRanges is { } ranges ? [.. ranges.Where(r => r.IsV6 == isV6)] : null,
            HealthCheckNodePort = known.HealthCheckNodePort,
        };
    }
}

/// <summary>The key that a frontend's id is assigned to.</summary>
internal readonly record struct FrontendKey(string PortName, byte Protocol, bool IsV6)
{
    public static FrontendKey Of(ServiceFrontend frontend) => new(frontend.PortName, frontend.Protocol, frontend.IsV6);
}
