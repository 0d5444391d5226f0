using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Fabric.Kubernetes;
using Fabric.VirtualIps;

namespace Fabric.Bgp;

/// <summary>Converts the specs of MetalLB's BGPPeers and BGPAdvertisements to Fabric's.</summary>
/// <remarks>Each method throws a <see cref="FormatException"/> if there is no equivalent.</remarks>
internal sealed partial class MetalLbBgp(ILookup<string?, MetalLbObject> objects, ICollection<string> warnings)
{
    /// <summary>FRR's defaults, which MetalLB's BFD profiles have too.</summary>
    private const int DefaultInterval = 300, DefaultMultiplier = 3;

    private const int MaxLabelLength = 63;

    public static string FamilyOf(string address) => address.Contains(':', StringComparison.Ordinal) ? "IPv6" : "IPv4";

    /// <param name="advertised">The families of the pools that are advertised by BGP.</param>
    public JsonObject ConvertPeer(MetalLbObject peer, IReadOnlySet<string> advertised)
    {
        var (name, spec) = (peer.Metadata!.Name, peer.Spec ?? new MetalLbSpec());
        if (spec.Vrf is { Length: > 0 })
            throw new FormatException("Fabric has no sessions in a VRF");
        if (spec.Password is { Length: > 0 })
            throw new FormatException("Fabric reads passwords only from Secrets. Move it to a passwordSecret");
        if (name?.Length > MaxLabelLength)
            throw new FormatException($"its name becomes a label, which has at most {MaxLabelLength} characters. Shorten it");
        if (spec.PeerAddress is not { Length: > 0 } == spec.Interface is not { Length: > 0 } || spec is { Interface.Length: > 0, EbgpMultiHop: true })
            throw new FormatException("it must have either a peerAddress, or an interface without ebgpMultiHop");
        if (spec.PasswordSecret?.Name is { Length: > 0 } secret)
            warnings.Add($"peer {name}: copy the Secret {secret} to fabric-system, and add it to the chart's bgp.passwordSecrets");
        if (spec.SourceAddress is { Length: > 0 } || spec.RouterID is { Length: > 0 })
            warnings.Add($"peer {name}: sourceAddress and routerID are not converted, because Fabric takes both from the node");
        // Until MetalLB 0.14 a session carries both families unless disableMP is set. Later versions have dualStackAddressFamily instead.
        var isDualStack = spec.DualStackAddressFamily ?? spec is { DisableMP: false, PeerAddress: { } address } && advertised.Any(f => f != FamilyOf(address));
        // The router sees localASN in place of myASN.
        var localAsn = spec.LocalASN is > 0 ? spec.LocalASN : spec.MyASN is > 0 ? spec.MyASN : throw new FormatException("it has no myASN");
        return WithoutNulls(new JsonObject
        {
            ["nodeSelector"] = Selector(SelectorUnion.Merge(spec.NodeSelectors ?? [], "nodeSelectors")),
            ["address"] = spec.PeerAddress is "" ? null : spec.PeerAddress, ["interface"] = spec.Interface is "" ? null : spec.Interface,
            ["port"] = spec.PeerPort is 0 ? null : spec.PeerPort,
            ["peerASN"] = spec.DynamicASN == "internal" ? localAsn : spec.PeerASN is 0 ? null : spec.PeerASN, ["localASN"] = localAsn,
            ["ebgpMultihop"] = spec.EbgpMultiHop ? 255L : null, ["holdTimeSeconds"] = HoldSeconds(name, spec),
            ["families"] = isDualStack ? new JsonArray("IPv4", "IPv6") : null,
            ["passwordSecret"] = spec.PasswordSecret?.Name is { Length: > 0 } named ? new JsonObject { ["name"] = named } : null,
            ["gracefulRestart"] = spec.EnableGracefulRestart ? new JsonObject() : null,
            ["bfd"] = spec.BfdProfile is { Length: > 0 } profile ? ConvertBfd(profile) : null,
        });
    }

    /// <summary>Warns of problems that involve several converted peers.</summary>
    public void ValidatePeers(IReadOnlyList<JsonObject> peers, IReadOnlySet<string> advertised)
    {
        var specs = peers.Select(peer => peer["spec"]!).ToList();
        if (specs.Select(spec => (long)spec["localASN"]!).Distinct().Count() > 1)
            warnings.Add("the peers have different local AS numbers. A node has only one, so their nodeSelectors must select different nodes");
        foreach (var family in advertised.Where(family => specs.Count > 0
            && specs.TrueForAll(spec => spec["families"] is null && spec["address"] is { } address && FamilyOf($"{address}") != family)))
        {
            warnings.Add($"no peer gets the pools' {family} addresses. If MetalLB sent them, as it did until 0.14, give a peer families: [IPv4, IPv6]");
        }
    }

    /// <param name="pools">The names of the converted pools that it selects.</param>
    public JsonObject ConvertAdvertisement(MetalLbSpec spec, IReadOnlyList<string> pools) =>
        spec.AggregationLength is not (null or 32) || spec.AggregationLengthV6 is not (null or 128)
            ? throw new FormatException("Fabric advertises single addresses. Aggregate them on the router")
        : pools.Count == 0 ? throw new FormatException("it selects no converted pool")
        : WithoutNulls(new JsonObject
        {
            ["advertise"] = new JsonArray("LoadBalancerIP"), ["addressPools"] = new JsonArray([.. pools]),
            ["nodeSelector"] = Selector(SelectorUnion.Merge(spec.NodeSelectors ?? [], "nodeSelectors")),
            ["serviceSelector"] = Selector(SelectorUnion.Merge(spec.ServiceSelectors ?? [], "serviceSelectors")),
            ["peerSelector"] = spec.Peers is [_, ..] peers
                ? Selector(new ObjectSelector(MatchExpressions: [new(BgpFeature.PeerNameLabel, "In", peers)])) : null,
            ["communities"] = spec.Communities is [_, ..] communities ? new JsonArray([.. communities.Select(ResolveCommunity)]) : null,
            ["localPreference"] = spec.LocalPref is 0 ? null : spec.LocalPref,
        });

    private static JsonNode? Selector(ObjectSelector? selector) =>
        selector is null ? null : JsonSerializer.SerializeToNode(selector, MetalLbJson.Default.ObjectSelector);

    private static JsonObject WithoutNulls(JsonObject spec) =>
        new(spec.Where(field => field.Value is not null).Select(field => KeyValuePair.Create(field.Key, field.Value?.DeepClone())));

    private static long? Seconds(string field, string? duration) => duration is null or "" ? null
        : Duration().Match(duration) is { Success: true, Groups: var parts }
            ? ((string[])["h", "m", "s"]).Aggregate(0L, (sum, unit) => sum * 60 + long.Parse($"0{parts[unit].Value}", CultureInfo.InvariantCulture))
        : throw new FormatException($"its {field} '{duration}' is not in whole seconds, such as 1m30s");

    /// <summary>Converts the hold time. If only one timer is set, both MetalLB and Fabric use a keepalive time of a third of the hold time.</summary>
    private long? HoldSeconds(string? peer, MetalLbSpec spec)
    {
        var (hold, keepalive) = (Seconds("holdTime", spec.HoldTime), Seconds("keepaliveTime", spec.KeepaliveTime));
        if (hold == 0)
            warnings.Add($"peer {peer}: holdTime 0s is not converted, because Fabric's sessions always have a hold time");
        if (hold > 0 && keepalive > 0 && keepalive != hold / 3)
            warnings.Add($"peer {peer}: keepaliveTime becomes {hold / 3}s, a third of the holdTime");
        return (hold > 0 ? hold : keepalive > 0 ? 3 * keepalive : null) switch
        {
            < 3 or > ushort.MaxValue => throw new FormatException($"its holdTime must be between 3s and {ushort.MaxValue}s"),
            var seconds => seconds,
        };
    }

    private JsonObject ConvertBfd(string name)
    {
        var spec = (objects["BFDProfile"].FirstOrDefault(profile => profile.Metadata?.Name == name)
            ?? throw new FormatException($"its BFDProfile {name} is not in the input")).Spec;
        var (receive, transmit) = (spec?.ReceiveInterval ?? DefaultInterval, spec?.TransmitInterval ?? DefaultInterval);
        var warning = $"BFDProfile {name}: receiveInterval and transmitInterval both become {Math.Max(receive, transmit)} ms";
        if (receive != transmit && !warnings.Contains(warning))
            warnings.Add(warning);
        return new JsonObject { ["intervalMilliseconds"] = Math.Max(receive, transmit), ["multiplier"] = spec?.DetectMultiplier ?? DefaultMultiplier };
    }

    /// <summary>Resolves an advertisement's community, which is either a literal or an alias from a Community object.</summary>
    private JsonNode ResolveCommunity(JsonElement entry)
    {
        var aliases = objects["Community"].SelectMany(o => o.Spec?.Communities ?? []).Where(alias => alias.ValueKind == JsonValueKind.Object);
        var text = aliases.Where(alias => Text(alias, "name") == $"{entry}").Select(alias => Text(alias, "value")).FirstOrDefault() ?? $"{entry}";
        return text.Contains(':', StringComparison.Ordinal) ? text.Replace("large:", "", StringComparison.Ordinal)
            : throw new FormatException($"its community '{text}' is not the name of a Community in the input");

        static string? Text(JsonElement alias, string field) => alias.TryGetProperty(field, out var value) ? $"{value}" : null;
    }

    [GeneratedRegex(@"^(?:(?<h>[0-9]{1,5})h)?(?:(?<m>[0-9]{1,5})m)?(?:(?<s>[0-9]{1,5})s)?\z")]
    private static partial Regex Duration();
}
