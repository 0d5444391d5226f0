using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>
/// The stored format of <c>attachment-ready/1</c>. The first releases also used it for later changes of a ready attachment. Such a record repeats the
/// original values, and sets at most one of the last six properties.
/// </summary>
internal sealed record StoredAttachmentReady(int Attempt, int HostIfIndex, MacAddress HostMac, int PodIfIndex, MacAddress Mac, OfPort OfPort,
    [property: Redact(Sensitive.Identifier)] string InterfaceUuid)
{
    public const string Manifest = "attachment-ready/1";

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? LinkMadeAt { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? ForwardingAt { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    [JsonPropertyName("routesLeftOut")]
    public ImmutableArray<PodRoute>? SkippedRoutes { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? UserOfPort { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<string>? LinkRepairs { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public MacAddress? NewMac { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DeferredIpamLease? Lease { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public UserBridgePort? UserBridge { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ServiceChainConfig? Chains { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? NewMtuBytes { get; init; }

    public PortEvent ToEvent()
    {
        return NewMac is { } mac ? new PortEvent.MacChanged(mac)
            : LinkRepairs is { } findings ? new PortEvent.LinkRepaired(findings)
            : Lease is { } lease ? new PortEvent.AddressesLeased(lease)
            : UserBridge is { } port ? new PortEvent.UserBridgePortChanged(port)
            : Chains is { } chains ? new PortEvent.ChainsChanged(chains)
            : NewMtuBytes is { } mtu ? new PortEvent.MtuChanged(mtu)
            : new PortEvent.AttachmentReady(
                Attempt, HostIfIndex, HostMac, PodIfIndex, Mac, OfPort, InterfaceUuid, LinkMadeAt, ForwardingAt, SkippedRoutes, UserOfPort);
    }

    public static StoredAttachmentReady Of(PortEvent.AttachmentReady e) => new(
        e.Attempt, e.HostIfIndex, e.HostMac, e.PodIfIndex, e.Mac, e.OfPort, e.InterfaceUuid)
    {
        LinkMadeAt = e.LinkMadeAt, ForwardingAt = e.ForwardingAt, SkippedRoutes = e.SkippedRoutes, UserOfPort = e.UserOfPort,
    };

    /// <summary>Declares this format as the <see cref="LegacyFormat"/> of a change event.</summary>
    /// <param name="property">The JSON property that identifies the change.</param>
    public static LegacyFormat AsLegacyFormat(string property) => new(Manifest, $"\"{property}\":");
}

/// <summary>The JSON format of stored types that are not events themselves.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(StoredAttachmentReady))]
[JsonSerializable(typeof(StoredAgentEvent))]
internal sealed partial class StoredFormatJson : JsonSerializerContext;
