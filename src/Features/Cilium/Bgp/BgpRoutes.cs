using System.Text.Json.Nodes;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>Routes with their attributes: what one BGPAdvertisement says, except for its peers.</summary>
/// <param name="Kinds">The values of its field advertise.</param>
internal sealed record BgpRoutes(SourceObject Source, IReadOnlyList<string> Kinds)
{
    /// <summary>The well-known communities for which Fabric has no name (IANA, "BGP Well-known Communities").</summary>
    private static readonly Dictionary<string, string> s_numbers = new()
    {
        ["accept-own"] = "65535:1", ["route-filter-translated-v4"] = "65535:2", ["route-filter-v4"] = "65535:3", ["route-filter-translated-v6"] = "65535:4",
        ["route-filter-v6"] = "65535:5", ["llgr-stale"] = "65535:6", ["no-llgr"] = "65535:7",
    };

    public ObjectSelector? Services { get; init; }

    public IReadOnlyList<string> AddressPools { get; init; } = [];

    public IReadOnlyList<string> PodPools { get; init; } = [];

    public IReadOnlyList<string> Communities { get; init; } = [];

    public long? LocalPreference { get; init; }

    /// <summary>Equal for equal routes, whichever object they come from.</summary>
    public string Key => ToSpec(null).ToJsonString();

    public static BgpRoutes OfPodCidr(SourceObject source) => new(source, ["PodCIDR"]);

    /// <returns>Nothing without a selector, as in Cilium.</returns>
    public static IEnumerable<BgpRoutes> OfServices(SourceObject source, SourceField selector, SourceField kinds)
    {
        var names = kinds.Items().Select(kind => kind.Text() is ("LoadBalancerIP" or "ClusterIP" or "ExternalIP") and { } name ? name
            : throw kind.Invalid("LoadBalancerIP, ClusterIP or ExternalIP")).DefaultIfEmpty("LoadBalancerIP");
        return selector.Selector() is { } services ? [new BgpRoutes(source, [.. names.Distinct()]) { Services = services }] : [];
    }

    /// <summary>The routes of the selected pools that were converted. The default pool has become the pod CIDR.</summary>
    public static IEnumerable<BgpRoutes> OfPodPools(SourceObject source, ObjectSelector? selector, CiliumInput input, ConversionOutput output)
    {
        var selected = PodPoolConverter.PoolsIn(input).Where(pool => selector?.Matches(pool.Labels.SetItem("io.cilium.podippool.name", pool.Name)) == true)
            .Select(pool => pool.Name).ToList();
        if (selected.Contains(PodPoolConverter.DefaultPoolName(input)) && input.Config["ipam"] is null or "multi-pool")
            yield return OfPodCidr(source);
        var converted = output.Objects.Where(o => o.Kind == PodPoolConverter.Kind && selected.Contains(o.Source.Name)).Select(o => o.Name).ToList();
        if (converted.Count > 0)
            yield return new BgpRoutes(source, [PodPoolConverter.Kind]) { PodPools = converted };
        if (selector is not null && selected.Count == 0 && !input.IsCluster)
            output.Note(NoteKind.LeftOut, source, null, "Its selector for pod pools selects no CiliumPodIPPool of the input.", "Add the pools with -f.");
    }

    /// <param name="attributes">It has the fields communities and localPreference.</param>
    public BgpRoutes With(SourceField attributes)
    {
        var communities = attributes["communities"];
        var all = communities.Fields().SelectMany(kind => kind.Field.Items()).Select(item => item.RequiredText())
            .Select(text => uint.TryParse(text, out var number) ? $"{number >> 16}:{number & 0xFFFF}" : s_numbers.GetValueOrDefault(text, text));
        return this with { Communities = [.. all.Distinct()], LocalPreference = attributes["localPreference"].Number(0, uint.MaxValue) };
    }

    public JsonObject ToSpec(ObjectSelector? peers) => new()
    {
        ["advertise"] = Kinds.ToJson(), ["serviceSelector"] = Services.ToJson(), ["addressPools"] = AddressPools.ToJson(), ["podIPPools"] = PodPools.ToJson(),
        ["peerSelector"] = peers.ToJson(), ["communities"] = Communities.ToJson(), ["localPreference"] = LocalPreference,
    };
}
