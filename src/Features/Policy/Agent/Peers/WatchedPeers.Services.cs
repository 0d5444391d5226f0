using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

internal sealed partial class WatchedPeers
{
    public const string ServicesForbiddenMessage =
        "this agent may not read Services and EndpointSlices: apply the ClusterRole of this release's manifests";

    private Informer<ServiceObject, ServicePorts?>? _services;
    private Informer<EndpointSliceObject, SliceEndpoints?>? _endpoints;
    private bool _servicesSynced;
    private bool _endpointsSynced;
    private bool _cidrsSynced;

    /// <summary>Whether this agent needs to watch Services but lacks permission, as with the RBAC roles of a release that did not watch them.</summary>
    public bool AreServicesForbidden => IsWatching && (IsForbidden(_services?.Fault) || IsForbidden(_endpoints?.Fault));

    /// <summary>Sets the ranges of the pod network, which <c>fabric cidr add</c> extends.</summary>
    public void SetClusterCidrs(ImmutableArray<Cidr> cidrs)
    {
        _index.SetClusterCidrs(cidrs);
        NotifyChange("the cluster's", null, "CIDRs");
    }

    private static bool IsForbidden(KubernetesException? fault) => fault?.Fault == ApiFault.Forbidden;

    private static bool NeedsEndpoints(PeerSelector selector) => selector.IsServiceSet && selector != PeerSelector.ServiceCidrs;

    private bool HasServiceData(PeerSelector selector) => NeedsEndpoints(selector) ? _servicesSynced && _endpointsSynced : _cidrsSynced;

    // Of thousands of Services and EndpointSlices, only the addresses and ports are kept.
    private Informer<ServiceObject, ServicePorts?> NewServiceInformer() =>
        _services = new(api, ServiceObject.Resource, ObjectQuery.All, ServiceReader.Read, time, log, jitter) { OnChanged = Index };

    private Informer<EndpointSliceObject, SliceEndpoints?> NewSliceInformer() =>
        _endpoints = new(api, EndpointSliceObject.Resource, ObjectQuery.All, ServiceReader.Read, time, log, jitter) { OnChanged = Index };

    private Informer<ServiceCidrObject, ImmutableArray<Cidr>> NewCidrInformer() =>
        new(api, ServiceCidrObject.Resource, ObjectQuery.All, range => range.Ranges(), time, log, jitter)
        {
            ListsFromCache = true,
            IsOptional = true,
            OnChanged = (key, blocks) => Index(key, blocks.IsDefault ? [] : blocks),
        };

    private void Index(ObjectKey service, ServicePorts? ports)
    {
        _index.SetService(service.Namespace!, service.Name, ports);
        NotifyChange("Service", service.Namespace, service.Name);
    }

    private void Index(ObjectKey slice, SliceEndpoints? endpoints)
    {
        _index.SetEndpoints(slice.Namespace!, slice.Name, endpoints);
        NotifyChange("EndpointSlice", slice.Namespace, slice.Name);
    }

    private void Index(ObjectKey range, ImmutableArray<Cidr> blocks)
    {
        _index.SetServiceAddresses(range.Name, blocks);
        NotifyChange("ServiceCIDR", null, range.Name);
    }
}
