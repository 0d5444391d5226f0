using System.Collections.Immutable;
using Fabric.Kubernetes;

namespace Fabric.VirtualIps;

/// <summary>Cilium's annotations, classes and labels of Services. Fabric accepts them, because charts set them and a Service's class can't change.</summary>
public static class CiliumServices
{
    public const string BgpClass = "io.cilium/bgp-control-plane", Layer2Class = "io.cilium/l2-announcer";

    /// <summary>A Service selector matches these as if each Service had them.</summary>
    public const string NamespaceLabel = "io.kubernetes.service.namespace", NameLabel = "io.kubernetes.service.name";

    public static ImmutableArray<string> Addresses { get; } = ["lbipam.cilium.io/ips", "io.cilium/lb-ipam-ips"];

    public static ImmutableArray<string> SharingKeys { get; } = ["lbipam.cilium.io/sharing-key", "io.cilium/lb-ipam-sharing-key"];

    public static ImmutableArray<string> SharingNamespaces { get; } =
        ["lbipam.cilium.io/sharing-cross-namespace", "io.cilium/lb-ipam-sharing-cross-namespace"];

    /// <summary>The labels that a Service selector sees. A Service can't claim another name or namespace by a label of its own.</summary>
    public static ImmutableSortedDictionary<string, string> SelectableLabels(ObjectMeta service) =>
        (service.Labels ?? ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal))
        .SetItem(NamespaceLabel, service.Namespace ?? "").SetItem(NameLabel, service.Name ?? "");
}
