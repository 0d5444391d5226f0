using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.VirtualIps;

namespace Fabric.Bgp.Agent;

/// <summary>The Services' addresses, and where they have endpoints.</summary>
internal sealed record ServiceAddresses(ImmutableSortedDictionary<ObjectKey, RoutableService> Services,
    ImmutableSortedDictionary<ObjectKey, SliceSummary> Slices)
{
    public static ServiceAddresses None { get; } =
        new(ImmutableSortedDictionary<ObjectKey, RoutableService>.Empty, ImmutableSortedDictionary<ObjectKey, SliceSummary>.Empty);
}

internal sealed record RoutableService(ImmutableSortedDictionary<string, string>? Labels, ImmutableArray<RoutableAddress> Addresses)
{
    public static RoutableService Of(ServiceObject service)
    {
        var spec = service.Spec ?? new ServiceSpec();
        var ingress = spec is { Type: "LoadBalancer", LoadBalancerClass: null or "" or "fabric.cni.dev/load-balancer" or CiliumServices.BgpClass }
            ? service.Status?.LoadBalancer?.Ingress ?? [] : [];
        return new RoutableService(CiliumServices.SelectableLabels(service.Metadata),
        [
            .. Parse(BgpRouteKind.LoadBalancerIP, ingress.Where(i => i.IpMode != "Proxy").Select(i => i.Ip), spec.ExternalTrafficPolicy),
            .. Parse(BgpRouteKind.ExternalIP, spec.ExternalIPs ?? [], spec.ExternalTrafficPolicy),
            .. Parse(BgpRouteKind.ClusterIP, spec.ClusterIPs ?? [], spec.InternalTrafficPolicy),
        ]);

        IEnumerable<RoutableAddress> Parse(BgpRouteKind kind, IEnumerable<string?> texts, string? policy) => texts
            .Select(text => IpAddress.TryParse(text, null, out var address)
                ? new RoutableAddress(address, kind, policy == "Local", KubeRouterSettings.IsAdvertised(service.Metadata, kind)) : null)
            .OfType<RoutableAddress>();
    }
}

/// <param name="IsLocal">Whether its traffic policy is Local.</param>
/// <param name="KubeRouterOverride">Whether the Service's kube-router.io/service.advertise annotation turns it on or off; null without one.</param>
internal sealed record RoutableAddress(IpAddress Address, BgpRouteKind Kind, bool IsLocal, bool? KubeRouterOverride);

/// <param name="IsServing">Whether any node has a serving endpoint, including terminating ones.</param>
/// <param name="IsReadyLocally">Whether an endpoint on this node is ready.</param>
internal sealed record SliceSummary(ObjectKey Service, bool IsV6, bool IsServing, bool IsReadyLocally)
{
    public static SliceSummary? Of(EndpointSliceObject slice, NodeName node) =>
        slice.Metadata.Labels?.GetValueOrDefault(EndpointSliceObject.ServiceNameLabel) is not { } service ? null : new SliceSummary(
            new ObjectKey(slice.Metadata.Namespace, service), slice.AddressType == "IPv6",
            (slice.Endpoints ?? []).Any(e => (e.Conditions?.Serving ?? e.Conditions?.Ready) != false || e.Conditions?.Ready == true),
            (slice.Endpoints ?? []).Any(e => e.NodeName == node.Value && e.Conditions?.Ready != false));
}

/// <summary>Follows Services and EndpointSlices, from the first time that they are needed. Lives on the event loop.</summary>
internal sealed class ServiceAddressSource(ServiceWatches watches, NodeOptions options)
{
    private readonly SharedInformer<ServiceObject, RoutableService> _services = new(watches.Services, RoutableService.Of);

    // Most endpoint changes leave the summaries equal, so that no new BGP plan is computed.
    private readonly SharedInformer<EndpointSliceObject, SliceSummary> _slices = new(watches.Slices, slice => SliceSummary.Of(slice, options.NodeName));
    private readonly ChangeSignal _needed = new();

    /// <returns>Null until all have been read.</returns>
    public ServiceAddresses? Read()
    {
        _needed.Raise();
        return _services.HasSynced && _slices.HasSynced ? new ServiceAddresses(_services.Objects, _slices.Objects) : null;
    }

    public async Task RunAsync(Action changed, CancellationToken cancellationToken)
    {
        await _needed.NextAsync(cancellationToken);
        await TaskGroup.RunAsync(token =>
            [_services.Changed.SubscribeAsync(changed, token), _slices.Changed.SubscribeAsync(changed, token),
                _services.RunAsync(token), _slices.RunAsync(token)],
            cancellationToken);
    }
}
