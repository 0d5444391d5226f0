using System.Collections.Immutable;
using Fabric.Kubernetes;
using static Fabric.Bgp.Agent.BgpFields;

namespace Fabric.Bgp.Agent;

/// <summary>Which routes go to which peers. A missing selector selects all.</summary>
/// <param name="Pools">The AddressPools whose virtual IPs it advertises; empty: any address.</param>
/// <param name="Prepend">How often the local AS is repeated in the path.</param>
internal sealed record BgpAdvertisement(string Name, ImmutableArray<BgpRouteKind> Kinds, ObjectSelector? NodeSelector, ObjectSelector? PeerSelector,
    ObjectSelector? ServiceSelector, ImmutableArray<string> Pools, ImmutableArray<string> Communities, uint? LocalPreference, uint Prepend)
{
    public ImmutableArray<string> PodIPPools { get; init; } = [];

    /// <summary>Whether the pool is advertised. A pool in spec.podIPPools is, even if spec.advertise lacks PodIPPool.</summary>
    public bool SelectsPodIPPool(string pool) => PodIPPools.IsEmpty ? Kinds.Contains(BgpRouteKind.PodIPPool) : PodIPPools.Contains(pool);
}

/// <summary>Reads BGPAdvertisement objects.</summary>
internal static class BgpAdvertisementReader
{
    public const uint MaxPrepend = 10;

    /// <exception cref="FormatException">A field is invalid; the message names it.</exception>
    public static BgpAdvertisement Read(BgpAdvertisementObject advertisement)
    {
        var spec = advertisement.Spec ?? new BgpAdvertisementSpec();
        var names = string.Join(", ", Enum.GetNames<BgpRouteKind>());
        if (spec.Advertise is not { IsEmpty: false } kinds)
            throw new FormatException($"spec.advertise is empty: list some of {names}");
        return new BgpAdvertisement(advertisement.Metadata.Name!,
            [
                .. kinds.Select((kind, i) => Enum.GetNames<BgpRouteKind>().Contains(kind) ? Enum.Parse<BgpRouteKind>(kind)
                    : throw new FormatException($"spec.advertise[{i}] must be one of {names}, not '{Truncate(kind)}'")),
            ],
            spec.NodeSelector?.ValidateOrNull("spec.nodeSelector"), spec.PeerSelector?.ValidateOrNull("spec.peerSelector"),
                spec.ServiceSelector?.ValidateOrNull("spec.serviceSelector"),
            spec.AddressPools ?? [], Communities("spec.communities", spec.Communities ?? []),
            spec.LocalPreference is null ? null : Number("spec.localPreference", spec.LocalPreference, 0, uint.MaxValue),
            Number("spec.asPathPrepend", spec.AsPathPrepend ?? 0, 0, MaxPrepend)) { PodIPPools = spec.PodIPPools ?? [] };
    }
}
