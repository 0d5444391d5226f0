using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>The known state of one Service, and the ids of its frontends (one for each port and IP family).</summary>
internal sealed class ServiceEntry(string ns, string name)
{
    public string Namespace => ns;

    public string Name => name;

    /// <summary>Null if the Service is unknown, or is not one that nodes proxy.</summary>
    public ServiceDefinition? Definition { get; set; }

    /// <summary>Sorted by EndpointSlice name, so that equal input gives equal output.</summary>
    public ImmutableSortedDictionary<string, SliceDefinition> Slices { get; set; } = None;

    /// <summary>The ids of its frontends.</summary>
    public List<(FrontendKey Key, uint Id)> Ids { get; } = [];

    public bool IsEmpty => Definition is null && Slices.IsEmpty && Ids.Count == 0;

    private static ImmutableSortedDictionary<string, SliceDefinition> None { get; } =
        ImmutableSortedDictionary.Create<string, SliceDefinition>(StringComparer.Ordinal);

    public bool IsClusterAddress(IpAddress address) =>
        Definition is { } spec && spec.Addresses.Any(a => a.Kind == ServiceAddressKind.Cluster && a.Address == address);

    /// <summary>Whether this is the Service whose endpoints are the API servers.</summary>
    public bool IsApiServer => (ns, name) is ("default", "kubernetes");

    /// <summary>The addresses and ports that the Service claims.</summary>
    public IEnumerable<ServiceClaim> Claims => IsApiServer && Definition is not null ? FrontendClaims.Union(EndpointClaims) : FrontendClaims;

    /// <summary>If another Service took these, the nodes would lose the API server, and never learn of that Service's deletion.</summary>
    private IEnumerable<ServiceClaim> EndpointClaims =>
        from slice in Slices.Values
        from port in slice.Ports
        from endpoint in slice.Endpoints
        select new ServiceClaim(endpoint.Address, port.Protocol, port.Port);

    private IEnumerable<ServiceClaim> FrontendClaims => Definition is not { } spec ? [] :
        from port in spec.Ports
        from claim in spec.Addresses.Select(a => new ServiceClaim(a.Address, port.Protocol, port.Port))
            .Concat(port.NodePort == 0 ? [] : spec.Addresses.Where(a => a.Kind == ServiceAddressKind.Cluster)
                .Select(a => ServiceClaim.ForNodePort(a.Address.IsV6, port.Protocol, port.NodePort)))
        select claim;

    /// <summary>Builds the Service's frontends. Their ids are 0 until the caller assigns them.</summary>
    public IEnumerable<ServiceFrontend> Frontends(ServiceClaims claims, int maxEndpoints) => Definition is not { } spec ? [] :
        from address in spec.Addresses
        where address.Kind == ServiceAddressKind.Cluster
        from port in spec.Ports
        where claims.IsOwnedBy(new ServiceClaim(address.Address, port.Protocol, port.Port), this)
        select BuildFrontend(spec, port, address.Address.IsV6, claims, maxEndpoints);

    /// <summary>The problems of the Service and its EndpointSlices.</summary>
    public IEnumerable<ServiceProblem> Problems(ServiceClaims claims, int maxEndpoints)
    {
        foreach (var problem in (Definition?.Problems ?? []).Concat(Slices.Values.SelectMany(s => s.Problems)))
            yield return problem;
        foreach (var claim in Claims.Where(claim => !claims.IsOwnedBy(claim, this)))
        {
            yield return new ServiceProblem(claim.IsNodePort ? "its node port" : $"its address {claim.Address}, port", $"{claim.Port}",
                $"Service {claims.OwnerOf(claim)} already uses it; change the address or port of one of them");
        }
        foreach (var port in Definition?.Ports ?? [])
        {
            var count = Slices.Values.Where(s => s.Ports.Any(p => (p.Name, p.Protocol) == (port.Name, port.Protocol))).GroupBy(s => s.IsV6)
                .Select(family => family.Sum(s => s.Endpoints.Length)).DefaultIfEmpty().Max();
            if (count <= maxEndpoints)
                continue;
            var remedy = maxEndpoints == ServiceFrontend.MaxEndpoints
                ? "split the Service"
                : $"the namespace's Services have over {EndpointBudget.Total} endpoints, counted for each port, so remove ports or use several namespaces";
            yield return new ServiceProblem("its number of endpoints", $"{count}", $"only {maxEndpoints} are used; {remedy}");
            yield break;
        }
    }

    public override string ToString() => $"{ns}/{name}";

    private ServiceFrontend BuildFrontend(ServiceDefinition spec, PortDefinition port, bool isV6, ServiceClaims claims, int maxEndpoints)
    {
        ImmutableArray<ServiceAddress> addresses =
        [
            .. spec.Addresses.Where(a => a.Address.IsV6 == isV6 && claims.IsOwnedBy(new ServiceClaim(a.Address, port.Protocol, port.Port), this)),
        ];
        var nodePort = port.NodePort != 0 && claims.IsOwnedBy(ServiceClaim.ForNodePort(isV6, port.Protocol, port.NodePort), this) ? port.NodePort : (ushort)0;
        var isExternal = addresses.Length > 1 || nodePort != 0;
        var usesCluster = spec.InternalPolicy == TrafficPolicy.Cluster || isExternal;
        var selection = new EndpointSelection(Slices.Values, port, isV6, maxEndpoints);
        var endpoints = selection.Select(usesCluster);
        return new ServiceFrontend(0, ns, name, port.Name, port.Protocol, port.Port, addresses, nodePort, endpoints)
        {
            HasOnlyRemoteEndpoints = endpoints.IsEmpty && !selection.IsEmpty,
            HintedAway = nodePort != 0 && spec.ExternalPolicy == TrafficPolicy.Local ? selection.HintedAway() : null,
            AffinitySeconds = spec.AffinitySeconds,
            InternalPolicy = spec.InternalPolicy,
            ExternalPolicy = spec.ExternalPolicy,
            SourceRanges = spec.SourceRanges is { } ranges ? [.. ranges.Where(r => r.IsV6 == isV6)] : null,
            HealthCheckNodePort = spec.HealthCheckNodePort,
        };
    }
}

/// <summary>The key that a frontend's id is assigned to.</summary>
internal readonly record struct FrontendKey(string PortName, byte Protocol, bool IsV6)
{
    public static FrontendKey Of(ServiceFrontend frontend) => new(frontend.PortName, frontend.Protocol, frontend.IsV6);
}
