using System.Text.Json.Serialization;

namespace Fabric.Agent.CniSpec;

/// <summary>A pod's annotations about its interfaces, as text that is not validated yet.</summary>
/// <param name="Addresses"><see cref="AddressesKey"/>: one address, or one of each family separated by a comma.</param>
/// <param name="Mac"><see cref="MacKey"/></param>
/// <param name="Network"><see cref="NetworkKey"/>: a virtual network's name, or <c>default</c>.</param>
public sealed record PodAnnotations(string? Addresses, string? Mac, string? Network)
{
    public const string AddressesKey = "fabric.cni.dev/addresses";

    public const string MacKey = "fabric.cni.dev/mac";

    public const string NetworkKey = "fabric.cni.dev/network";

    /// <summary>
    /// The interface that the annotations are about: every container runtime gives this name to the first one. Secondary interfaces have their own settings in
    /// runtimeConfig, and one address can't be on two interfaces.
    /// </summary>
    public const string PrimaryInterface = "eth0";

    /// <summary>
    /// The CNI type in ovn4nfv's network attachment definitions. If another plugin provides eth0, Multus calls this type to create all other interfaces.
    /// </summary>
    public const string SecondaryType = "ovn4nfvk8s-cni";

    public static PodAnnotations None { get; } = new(null, null, null);

    /// <summary>The annotations could not be read.</summary>
    public static PodAnnotations Unread { get; } = None with { IsUnread = true };

    /// <summary>The Pod's creation time. Only the stored annotations have it, which stand in for the Pod.</summary>
    public DateTimeOffset? PodCreated { get; init; }

    [JsonIgnore]
    public bool IsUnread { get; private init; }

    /// <summary>The annotations about secondary interfaces; null if there are none.</summary>
    public InterfaceAnnotations? Interfaces { get; init; }

    /// <summary>Whether no annotation configures the primary interface.</summary>
    public bool IsEmpty => Addresses is null && Mac is null && Network is null;

    /// <summary>Fabric's annotations among the given ones. An empty one counts as missing.</summary>
    public static PodAnnotations Of(IReadOnlyDictionary<string, string>? annotations)
    {
        if (annotations is null)
            return None;
        var (addresses, mac, network) = (Text(AddressesKey), Text(MacKey), Text(NetworkKey));
        var interfaces = InterfaceAnnotations.Of(annotations);
        return addresses is null && mac is null && network is null && interfaces is null
            ? None
            : new PodAnnotations(addresses, mac, network) { Interfaces = interfaces };

        string? Text(string key) => annotations.TryGetValue(key, out var text) && text.AsSpan().Trim().Length > 0 ? text.Trim() : null;
    }
}

/// <summary>Which of a pod's annotations were merged into its CNI configuration.</summary>
[Flags]
public enum AppliedAnnotations
{
    None = 0,
    Addresses = 1,
    Mac = 2,
    Network = 4,

    /// <summary>The annotations could not be read.</summary>
    Unread = 8,
}
