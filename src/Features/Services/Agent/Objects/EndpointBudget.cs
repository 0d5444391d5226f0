using System.Numerics;

namespace Fabric.Services.Agent;

/// <summary>Limits the endpoints of one namespace's Services. A few small objects make the product of ports and endpoints huge.</summary>
internal sealed class EndpointBudget
{
    /// <summary>More than all endpoints of the largest supported cluster. A million stall Open vSwitch.</summary>
    public const int Total = 250_000;

    private readonly Dictionary<ServiceEntry, (long Endpoints, long Frontends)> _costs = [];
    private long _endpoints, _frontends;

    public IReadOnlyCollection<ServiceEntry> Services => _costs.Keys;

    /// <summary>The number of endpoints that each port may use.</summary>
    /// <remarks>Over the budget it is a power of two, so that it seldom changes.</remarks>
    public int PerPort => _endpoints <= Total
        ? ServiceFrontend.MaxEndpoints
        : Math.Min(ServiceFrontend.MaxEndpoints, 1 << BitOperations.Log2((ulong)(Total / _frontends)));

    public void Update(ServiceEntry service)
    {
        _costs.Remove(service, out var before);
        var after = CostOf(service);
        if (after.Frontends > 0)
            _costs[service] = after;
        _endpoints += after.Endpoints - before.Endpoints;
        _frontends += after.Frontends - before.Frontends;
    }

    private static (long Endpoints, long Frontends) CostOf(ServiceEntry service)
    {
        if (service.Definition is not { } spec)
            return default;
        var frontends = (long)spec.Ports.Length * spec.Addresses.Count(address => address.Kind == ServiceAddressKind.Cluster);
        return frontends == 0 ? default : (service.Slices.Values.Sum(slice => (long)slice.Ports.Length * slice.Endpoints.Length), frontends);
    }
}
