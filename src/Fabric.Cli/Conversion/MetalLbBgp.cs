using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Fabric.Kubernetes;

namespace Fabric.Cli;

/// <summary>The specs of Fabric's BGPPeers and BGPAdvertisements for those of MetalLB.</summary>
/// <remarks>Each method throws a <see cref="FormatException"/> if there is no equivalent.</remarks>
internal sealed partial class MetalLbBgp(ILookup<string?, MetalLbObject> objects, ICollection<string> warnings)
{
    /// <summary>MetalLB's advertisements name their peers, and Fabric's select them.</summary>
    public const string NameLabel = "fabric.cni.dev/peer";

    /// <summary>FRR's defaults, which MetalLB's BFD profiles have too.</summary>
    private const int DefaultInterval = 300, DefaultMultiplier = 3;

    public JsonObject Peer(MetalLbObject peer)
    {
        var (name, spec) = (peer.Metadata!.Name, peer.Spec ?? new MetalLbSpec());
        if (spec.Vrf is { Length: > 0 })
            throw new FormatException("Fabric has no sessions in a VRF");
        if (spec.Password is { Length: > 0 })
            throw new FormatException("Fabric reads passwords only from Secrets. Move it to a passwordSecret");
        if (spec.PasswordSecret?.Name is { } secret)
            warnings.Add($"peer {name}: copy the Secret {secret} to fabric-system, and add it to the chart's bgp.passwordSecrets");
        if ((spec.SourceAddress ?? spec.RouterID) is not null)
            warnings.Add($"peer {name}: sourceAddress and routerID are not converted, because Fabric takes both from the node");
        return WithoutNulls(new JsonObject
        {
            ["nodeSelector"] = Selector(MetalLbConversion.AnyOf(spec.NodeSelectors ?? [], "nodeSelectors")),
            ["address"] = spec.PeerAddress, ["interface"] = spec.Interface, ["port"] = spec.PeerPort,
            ["peerASN"] = spec.DynamicASN == "internal" ? spec.MyASN : spec.PeerASN is 0 ? null : spec.PeerASN,
            ["localASN"] = spec.MyASN ?? throw new FormatException("it has no myASN"),
            ["ebgpMultihop"] = spec.EbgpMultiHop ? 255L : null, ["holdTimeSeconds"] = spec.HoldTime is { } hold ? Seconds(hold) : null,
            ["families"] = spec.DualStackAddressFamily ? new JsonArray("IPv4", "IPv6") : null,
            ["passwordSecret"] = spec.PasswordSecret?.Name is { } named ? new JsonObject { ["name"] = named } : null,
            ["gracefulRestart"] = spec.EnableGracefulRestart ? new JsonObject() : null,
            ["bfd"] = spec.BfdProfile is { Length: > 0 } profile ? Bfd(profile) : null,
        });
    }

    /// <param name="pools">The names of the converted pools that it selects.</param>
    public JsonObject Advertisement(MetalLbSpec spec, IReadOnlyList<string> pools) =>
        spec.AggregationLength is not (null or 32) || spec.AggregationLengthV6 is not (null or 128)
            ? throw new FormatException("Fabric advertises single addresses. Aggregate them on the router")
        : pools.Count == 0 ? throw new FormatException("it selects no converted pool")
        : WithoutNulls(new JsonObject
        {
            ["advertise"] = new JsonArray("LoadBalancerIP"), ["addressPools"] = new JsonArray([.. pools]),
            ["nodeSelector"] = Selector(MetalLbConversion.AnyOf(spec.NodeSelectors ?? [], "nodeSelectors")),
            ["serviceSelector"] = Selector(MetalLbConversion.AnyOf(spec.ServiceSelectors ?? [], "serviceSelectors")),
            ["peerSelector"] = spec.Peers is [_, ..] peers ? Selector(new ObjectSelector(MatchExpressions: [new(NameLabel, "In", peers)])) : null,
            ["communities"] = spec.Communities is [_, ..] communities ? new JsonArray([.. communities.Select(Community)]) : null,
            ["localPreference"] = spec.LocalPref is 0 ? null : spec.LocalPref,
        });

    private static JsonNode? Selector(ObjectSelector? selector) =>
        selector is null ? null : JsonSerializer.SerializeToNode(selector, MetalLbJson.Default.ObjectSelector);

    private static JsonObject WithoutNulls(JsonObject spec) =>
        new(spec.Where(field => field.Value is not null).Select(field => KeyValuePair.Create(field.Key, field.Value?.DeepClone())));

    private static long Seconds(string duration) => Duration().Match(duration) is { Success: true, Length: > 0, Groups: var parts }
        ? ((string[])["h", "m", "s"]).Aggregate(0L, (sum, unit) => sum * 60 + long.Parse($"0{parts[unit].Value}", CultureInfo.InvariantCulture))
        : throw new FormatException($"its holdTime '{duration}' is not in whole seconds, such as 1m30s");

    private JsonObject Bfd(string name) => objects["BFDProfile"].FirstOrDefault(profile => profile.Metadata?.Name == name) is not { Spec: var spec }
        ? throw new FormatException($"its BFDProfile {name} is not in the input")
        : new JsonObject
        {
            ["intervalMilliseconds"] = Math.Max(spec?.ReceiveInterval ?? DefaultInterval, spec?.TransmitInterval ?? DefaultInterval),
            ["multiplier"] = spec?.DetectMultiplier ?? DefaultMultiplier,
        };

    /// <summary>An advertisement has communities as text, and a Community object has names for them.</summary>
    private JsonNode Community(JsonElement entry)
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
