using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Kubernetes;

namespace Fabric.VirtualIps.Agent;

/// <summary>The Services that request LoadBalancer IPs.</summary>
internal sealed class ServiceClaimSource(ServiceWatches watches) : IAddressClaimSource
{
    private readonly SharedInformer<ServiceObject, Request> _services = new(watches.Services, Request.Of);
    private readonly EndpointNodes _endpoints = new(watches.Slices);

    public IEnumerable<ClaimObject> Objects => Requests.Select(r => r.Claim).Select(claim => new ClaimObject(claim, ServiceObject.Resource.ApiVersion,
        (status, _) => status.Addresses is { } desired && !desired.SequenceEqual(claim.StatusAddresses)
            ? AddressStatusPatch.Of(claim.Ref.ResourceVersion, desired)
            : null,
        (client, patch, token) => client.PatchAsync(ServiceObject.Resource, claim.Ref.Namespace, claim.Ref.Name, patch, "status", token)));

    private IEnumerable<Request> Requests => _services.Objects.Values;

    public ImmutableArray<AddressClaim>? Claims(IReadOnlyList<AddressPoolObject> pools) =>
        !_services.HasSynced || Requests.Any(r => r.Claim.IsLocal) && !_endpoints.StartAndCheckSynced() ? null :
        [
            .. Requests.Select(r => r.Claim with
            {
                Pools = [.. pools.Where(p => AddressPoolReader.MatchesService(p, r.Metadata)).Select(p => p.Metadata.Name!)],
                EndpointLocations = r.Claim.IsLocal ? _endpoints.ForService(r.Claim.Ref.Namespace, r.Claim.Ref.Name) : null,
            }),
        ];

    public Task RunAsync(ObjectWriter writer, ChangeSignal changed, CancellationToken cancellationToken) => TaskGroup.RunAsync(token =>
    [
        _services.RunAsync(token), writer.ForwardChangesAsync(_services, changed, token),
        _endpoints.RunAsync(token), _endpoints.Changed.ForwardAsync(changed, token),
    ], cancellationToken);

    /// <summary>A Service that requests or has an address, with the labels that pools select by.</summary>
    private sealed record Request(AddressClaim Claim, ObjectMeta Metadata)
    {
        public static Request? Of(ServiceObject service) => ServiceRequestReader.Read(service) is { } claim
            ? new Request(claim, new ObjectMeta(service.Metadata.Name, service.Metadata.Namespace, Labels: CiliumServices.SelectableLabels(service.Metadata)))
            : null;
    }
}
