using System.Collections.Immutable;
using Fabric.DomainNames;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Services;
using Fabric.Services.Agent;

namespace Fabric.Diagnosis.Agent;

/// <summary>Extracts the recorded fields from Services and EndpointSlices. Pure.</summary>
internal static class ServiceRecords
{
    public static ServiceRecord Of(ServiceObject service)
    {
        // Read it without its metadata, so that a Service labelled for another proxy is not skipped.
        var (metadata, parsed) = (service.Metadata, ServiceObjectReader.Read(service with { Metadata = new ObjectMeta() }));
        var selector = service.Spec?.Selector is { IsEmpty: false } labels ? string.Join(',', labels.Select(label => $"{label.Key}={label.Value}")) : null;
        return new ServiceRecord(metadata.Namespace!, metadata.Name!, parsed?.Addresses ?? [], PortsOf(service.Spec?.Ports), selector,
            service.Spec is { Type: "ExternalName", ExternalName: var name } ? name : null,
            parsed?.InternalPolicy ?? TrafficPolicy.Cluster, parsed?.ExternalPolicy ?? TrafficPolicy.Cluster, parsed?.SourceRanges,
            metadata.Namespace == "kube-system" && metadata.Labels?.GetValueOrDefault("k8s-app") == "kube-dns"
                && metadata.Name != "kube-dns-upstream" && parsed?.Ports.Any(port => port.Port == DnsLayout.DnsPort) == true);
    }

    public static SliceRecord Of(EndpointSliceObject slice) => new(slice.Metadata.Namespace!, slice.Metadata.Name!,
        slice.Metadata.Labels?.GetValueOrDefault(EndpointSliceObject.ServiceNameLabel) ?? "", PortsOf(slice.Ports), [.. EndpointsOf(slice)]);

    private static ImmutableArray<PortRecord> PortsOf(ImmutableArray<ServicePort>? ports) =>
    [
        .. from port in ports ?? []
           where port.Port is > 0 and <= ushort.MaxValue
           select new PortRecord(port.Name ?? "", ServiceObjectReader.ProtocolOf(port), (ushort)port.Port!, (ushort)(port.NodePort ?? 0), port.TargetPort),
    ];

    private static IEnumerable<EndpointRecord> EndpointsOf(EndpointSliceObject slice)
    {
        foreach (var endpoint in slice.Endpoints ?? [])
        {
            if (endpoint.Addresses is not [var text, ..] || !IpAddress.TryParse(text, null, out var address))
                continue;
            yield return new EndpointRecord(address, endpoint.Conditions switch
            {
                null or { Ready: not false } => EndpointState.Ready,
                { Terminating: true, Serving: not false } => EndpointState.Terminating,
                _ => EndpointState.Unready,
            }, TopologyHints.Of(endpoint));
        }
    }
}
