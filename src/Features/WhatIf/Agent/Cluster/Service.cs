using System.Collections.Immutable;
using System.Globalization;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Services;
using Fabric.Services.Agent;
using Fabric.VirtualIps.Agent;

namespace Fabric.WhatIf.Agent;

/// <summary>A Service that exists or would be created. The latter has no addresses yet.</summary>
/// <param name="slices">The EndpointSlices that no selector maintains.</param>
/// <param name="assignedHints">See <see cref="LiveObjects.AssignedHints"/>.</param>
internal sealed class Service(ObjectId id, ServiceObject json, ImmutableArray<(ObjectId Id, EndpointSliceObject Slice)> slices,
    IReadOnlyDictionary<(ObjectId, IpAddress), TopologyHints> assignedHints)
{
    public ObjectId Id => id;

    public ServiceSpec Spec { get; } = json.Spec ?? new ServiceSpec();

    public ImmutableArray<(ObjectId Id, EndpointSliceObject Slice)> Slices => slices;

    /// <summary>Null if its endpoints are maintained by hand.</summary>
    public ImmutableSortedDictionary<string, string>? Selector => Spec is { Type: not "ExternalName", Selector.IsEmpty: false } ? Spec.Selector : null;

    public bool IsHeadless => (Spec.ClusterIP ?? Spec.ClusterIPs?.FirstOrDefault()) == "None";

    public bool IsExternalName => Spec.Type == "ExternalName";

    public bool HasOtherProxy => json.Metadata.Labels?.ContainsKey(ServiceObject.ProxyNameLabel) == true;

    /// <summary>Whether the EndpointSlice controller gives its endpoints topology hints.</summary>
    public bool HasHints => Selector is not null && (LiveObjects.HasAutomaticHints(json.Metadata) || Spec.TrafficDistribution is not null);

    public bool IsLoadBalancer => Spec.Type == "LoadBalancer";

    public bool HasNodePorts => IsLoadBalancer || Spec.Type == "NodePort";

    /// <summary>The ways in which external clients reach it.</summary>
    public ImmutableArray<FrontendKind> ExternalKinds => [.. Enum.GetValues<FrontendKind>().Where(kind => kind switch
    {
        FrontendKind.LoadBalancer => IsLoadBalancer,
        FrontendKind.ExternalIp => !ExternalIps.IsEmpty,
        FrontendKind.NodePort => HasNodePorts,
        _ => false,
    })];

    public ImmutableArray<ServicePort> Ports => Spec.Ports ?? [];

    public ImmutableArray<IpAddress> ClusterIps => Parse(Spec.ClusterIPs ?? []);

    public ImmutableArray<IpAddress> ExternalIps => Parse(Spec.ExternalIPs ?? []);

    public ImmutableArray<IpAddress> LoadBalancerIps => IsLoadBalancer ? Parse((json.Status?.LoadBalancer?.Ingress ?? []).Select(entry => entry.Ip)) : [];

    public ImmutableArray<IpAddress> RequestedIps => LoadBalancerPreview.RequestedAddressesOf(json);

    public TrafficPolicy InternalPolicy => Spec.InternalTrafficPolicy == "Local" ? TrafficPolicy.Local : TrafficPolicy.Cluster;

    public TrafficPolicy ExternalPolicy => Spec.ExternalTrafficPolicy == "Local" ? TrafficPolicy.Local : TrafficPolicy.Cluster;

    /// <summary>Null if its LoadBalancer IPs admit all clients.</summary>
    public ImmutableArray<Cidr>? SourceRanges => field ??= ServiceObjectReader.ReadSourceRanges(Spec.LoadBalancerSourceRanges ?? [], []);

    public static PortRange NumberOf(ServicePort port) => new(ServiceObjectReader.ProtocolOf(port), (ushort)(port.Port ?? 0));

    /// <summary>The port at which a pod serves one of the Service's; null if the pod has no port of that name.</summary>
    public static ushort? TargetPortOf(ServicePort port, Pod pod)
    {
        if (ushort.TryParse(port.TargetPort ?? $"{port.Port}", NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            return number;
        var protocol = ServiceObjectReader.ProtocolOf(port);
        return pod.Ports.Where(named => named.Name == port.TargetPort && named.Port.Protocol == protocol).Select(named => (ushort?)named.Port.First)
            .FirstOrDefault();
    }

    /// <summary>The hints that the EndpointSlice controller gives a selected pod; null if it gives none, or they are not known.</summary>
    public TopologyHints? HintsOf(Pod pod, IpAddress address, ClusterNodes nodes)
    {
        if (LiveObjects.HasAutomaticHints(json.Metadata))
            return assignedHints.GetValueOrDefault((id, address));
        if (Spec.TrafficDistribution is null || pod.Node is not { } node)
            return null;
        return new TopologyHints(nodes.ZoneOf(node) is { } zone ? [zone] : [], Spec.TrafficDistribution == "PreferSameNode" ? [node] : []);
    }

    public ServicePort? FindPort(byte protocol, ushort number) => Ports.FirstOrDefault(port => NumberOf(port) == new PortRange(protocol, number));

    public ServicePort? FindNodePort(byte protocol, ushort number) =>
        HasNodePorts ? Ports.FirstOrDefault(port => port.NodePort == number && ServiceObjectReader.ProtocolOf(port) == protocol) : null;

    /// <summary>A Service that becomes SingleStack keeps its first family.</summary>
    public bool HasFamily(bool isV6) => Spec.IpFamilyPolicy == "SingleStack" && ClusterIps is [var first, ..] ? first.IsV6 == isV6
        : Spec.IpFamilyPolicy is "PreferDualStack" or "RequireDualStack" || ClusterIps.IsEmpty || ClusterIps.Any(address => address.IsV6 == isV6);

    public bool Selects(Pod pod) =>
        pod.Namespace == id.Namespace && Selector?.All(label => pod.Labels.GetValueOrDefault(label.Key) == label.Value) == true;

    public string DescribeSelector() => string.Join(',', Selector?.Select(label => $"{label.Key}={label.Value}") ?? []);

    private static ImmutableArray<IpAddress> Parse(IEnumerable<string?> texts) => [.. texts.Select(IpAddress.ParseOrNull).OfType<IpAddress>()];
}
