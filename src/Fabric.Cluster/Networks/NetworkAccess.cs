using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>What a network's object grants to pods. Unlike the network's other settings, this may change.</summary>
/// <param name="SelectorField">The field or annotation that selects namespaces, for messages.</param>
/// <param name="StaticAddressesField">The field or annotation that allows static addresses, for messages.</param>
public sealed record NetworkAccess(string SelectorField, string StaticAddressesField)
{
    /// <summary>A Network object that sets neither field.</summary>
    public static NetworkAccess Unset { get; } = new("spec.namespaceSelector", "spec.allowStaticAddresses");

    /// <summary>Null if the object sets no selector.</summary>
    public LabelSelector? Selector { get; init; }

    /// <summary>The object's own namespace, which is admitted without a selector; null for a cluster-scoped object.</summary>
    public string? OwnNamespace { get; init; }

    /// <summary>Null if the object does not say.</summary>
    public bool? StaticAddresses { get; init; }

    /// <summary>Why the settings can't be read, naming the field. The network then admits no pod.</summary>
    public string? Fault { get; init; }

    /// <summary>The namespaces whose pods may join; null for none.</summary>
    /// <param name="formatLevel">Until the upgrade is final, the nodes still collect the namespaces that use a network of an earlier release.</param>
    public LabelSelector? NamespacesOf(VirtualNetworks.Network network, int formatLevel = FormatLevel.Newest)
    {
        if (Fault is not null)
            return null;
        if (Selector is not null)
            return Selector;
        if (!network.IsRestricted && formatLevel < FormatLevel.NetworkGrants)
            return LabelSelector.All;
        var kept = network.KeptNamespaces ?? [];
        var names = OwnNamespace is null ? kept : kept.Add(OwnNamespace);
        return names.IsEmpty ? null : new LabelSelector([new LabelRequirement(NamespaceLabels.Name, LabelOperator.In, [.. names])]);
    }

    /// <summary>Whether pods may choose their address and MAC.</summary>
    public bool AllowsStaticAddresses(VirtualNetworks.Network network) => StaticAddresses ?? !network.IsRestricted;

    /// <summary>What to change if the network admits no namespace.</summary>
    public string Remedy => Fault ?? $"set {SelectorField}";
}
