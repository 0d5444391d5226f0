using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>An object of ovn4nfv or its successor Nodus that defines a network or a service chain. All of their kinds are read into this type.</summary>
public sealed record Ovn4nfvObject(ObjectMeta Metadata, Ovn4nfvSpec? Spec = null, Ovn4nfvStatus? Status = null) : IApiObject;

/// <param name="CniType">Which plugin the object is for.</param>
/// <param name="Ipv4Subnets">Only the first is used, as in ovn4nfv.</param>
/// <param name="Ipv6Subnets">Only the first is used.</param>
/// <param name="Config">Only in onapNetwork objects: a JSON string with the network's name, subnet and gateway.</param>
/// <param name="Name">The network's name, for an onapNetwork that sets name, subnet and gateway directly instead of in config.</param>
/// <param name="ProviderNetType">VLAN or DIRECT; see <see cref="ProviderInterface"/>.</param>
/// <param name="ChainType">The type of a service function chain: <c>Routing</c>. See <see cref="NetworkChain"/>.</param>
public sealed record Ovn4nfvSpec(
    string? CniType = null, ImmutableArray<Ovn4nfvSubnet>? Ipv4Subnets = null, ImmutableArray<Ovn4nfvSubnet>? Ipv6Subnets = null,
    JsonElement? Config = null, string? Name = null, string? Subnet = null, string? Gateway = null,
    string? ProviderNetType = null, Ovn4nfvVlan? Vlan = null, Ovn4nfvDirect? Direct = null,
    string? ChainType = null, Ovn4nfvRouting? RoutingSpec = null);

/// <param name="VlanNodeSelector">all, any or specific.</param>
public sealed record Ovn4nfvVlan(string? VlanId = null, string? ProviderInterfaceName = null, string? LogicalInterfaceName = null,
    string? VlanNodeSelector = null, ImmutableArray<string>? NodeLabelList = null);

/// <param name="DirectNodeSelector">all, any or specific.</param>
public sealed record Ovn4nfvDirect(string? ProviderInterfaceName = null, string? DirectNodeSelector = null, ImmutableArray<string>? NodeLabelList = null);

/// <param name="Gateway">With or without a prefix length; null: the first address.</param>
/// <param name="ExcludeIps">Addresses and ranges, separated by spaces: <c>172.16.33.2 172.16.33.5..172.16.33.10</c>.</param>
public sealed record Ovn4nfvSubnet(string? Subnet = null, string? Gateway = null, string? ExcludeIps = null);

/// <param name="NetworkChain">Alternating pod label selectors and network names, separated by commas.</param>
/// <param name="Left">The chain's left end in Nodus. OPNFV's ovn4nfv calls this field <paramref name="LeftNetwork"/>.</param>
public sealed record Ovn4nfvRouting(string? NetworkChain = null, string? Namespace = null,
    ImmutableArray<Ovn4nfvChainEnd>? Left = null, ImmutableArray<Ovn4nfvChainEnd>? Right = null,
    ImmutableArray<Ovn4nfvChainEnd>? LeftNetwork = null, ImmutableArray<Ovn4nfvChainEnd>? RightNetwork = null);

public sealed record Ovn4nfvChainEnd(string? NetworkName = null, string? GatewayIp = null, string? Subnet = null,
    ObjectSelector? PodSelector = null, ObjectSelector? NamespaceSelector = null);

/// <param name="State">Created, CreateInternalError or DeleteInternalError.</param>
public sealed record Ovn4nfvStatus(string? State = null);

/// <summary>A custom resource kind of the ovn4nfv CNI plugin, and what Fabric does with its objects.</summary>
/// <param name="Finalizer">The plugin's own finalizer, so that objects left behind by the plugin can be deleted.</param>
/// <param name="IsNetwork">Whether each object becomes a virtual network.</param>
/// <param name="Caveat">Fabric's limitation for such an object; null if there is none.</param>
/// <param name="IsRouted">Whether the plugin's router joins the networks of all such objects.</param>
public sealed record Ovn4nfvKind(
    ResourceKind<Ovn4nfvObject> Resource, string Finalizer, bool IsNetwork = true, string? Caveat = null, bool IsRouted = false)
{
    private const string Group = "k8s.plugin.opnfv.org";

    public static ImmutableArray<Ovn4nfvKind> All { get; } =
    [
        new(NamespacedKind(Group, "v1alpha1", "Network", "networks"), "nfnCleanUpNetwork", IsRouted: true),
        new(NamespacedKind(Group, "v1alpha1", "ProviderNetwork", "providernetworks"), "nfnCleanUpProviderNetwork", Caveat:
            "its pods reach each other, but no node interface is attached, because spec.providerNetType is missing: set VLAN or DIRECT"),
        new(NamespacedKind(Group, "v1alpha1", "NetworkChaining", "networkchainings"), "nfnCleanUpNetworkChain", IsNetwork: false),
        new(NamespacedKind("kubernetes.onap.io", "v1", "onapNetwork", "onapnetworks"), NetworkObject.Finalizer, IsRouted: true),
    ];

    /// <summary>The VNI of the object's network; null while it has none.</summary>
    public static Vni? VniOf(Ovn4nfvObject stored) =>
        Vni.TryParse(stored.Metadata.Annotations?.GetValueOrDefault(Ovn4nfvWrites.VniKey), null, out var vni) ? vni : null;

    private static ResourceKind<Ovn4nfvObject> NamespacedKind(string group, string version, string kind, string plural) =>
        new(group, version, kind, plural, IsNamespaced: true, Ovn4nfvJson.Default.Ovn4nfvObject);
}
