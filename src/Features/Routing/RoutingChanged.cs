using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Routing;

/// <summary>A change of the paths from this node to other nodes' pods on the default network.</summary>
/// <param name="Mode">The node's mode from now on.</param>
/// <param name="Paths">New and changed paths.</param>
/// <param name="RemovedPaths">Pod CIDRs that are gone, or are tunneled because the mode says so.</param>
public sealed record RoutingChanged(RoutingMode Mode, ImmutableArray<PeerRoute> Paths, ImmutableArray<Cidr> RemovedPaths)
    : FeatureEvent, IInterningEvent, IPeerPathEvent
{
    public const string StreamKind = "node-routing";

    /// <summary>The journal's string table entries for this event. They map the ID in a flow's cookie to its stream.</summary>
    [JsonIgnore]
    public ImmutableArray<(long Id, string Text)> Texts => [(CookieCause.Of(Source).Id, CookieCause.Of(Source).Text)];

    public static PersistenceId Stream(NodeName node) => new(StreamKind, node.Value);

    public IEnumerable<NodeName>? AffectedPeers() => RemovedPaths.IsEmpty ? Paths.Select(path => path.Peer) : null;

    public override string Summarize() => !Paths.IsEmpty ? JoinTruncated(Paths, "; ")
        : $"routing mode {EnumNames.Of(Mode)}{(RemovedPaths.IsEmpty ? "" : $", no direct path to {JoinTruncated(RemovedPaths, ", ")}")}";
}

/// <summary>The path to one pod CIDR of a peer.</summary>
/// <param name="Reason">Why it is not direct; null if it is.</param>
public sealed record PeerRoute(NodeName Peer, Cidr PodCidr, PathKind Kind, string? Reason)
{
    /// <summary>
    /// Whether the peer's IP pool blocks (routed prefixes) take the direct path too. For that the peer must be in this node's subnet, because routers may
    /// not know these blocks.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool CarriesPrefixes { get; init; }

    public override string ToString() =>
        $"{PodCidr} of node {Peer} is {(Kind == PathKind.Direct ? "routed directly" : $"tunneled: {Reason}")}";
}

/// <summary>Which peers a node tries to reach without encapsulation.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<RoutingMode>))]
public enum RoutingMode
{
    /// <summary>None.</summary>
    [JsonStringEnumMemberName("tunnel")]
    Tunnel,

    /// <summary>Those in its own subnet.</summary>
    [JsonStringEnumMemberName("hybrid")]
    Hybrid,

    /// <summary>All. The underlay routes the pod CIDRs between subnets.</summary>
    [JsonStringEnumMemberName("native")]
    Native,
}

[JsonConverter(typeof(JsonStringEnumConverter<PathKind>))]
public enum PathKind
{
    /// <summary>Encapsulated, as the mode intends.</summary>
    [JsonStringEnumMemberName("tunnel")]
    Tunnel,

    [JsonStringEnumMemberName("direct")]
    Direct,

    /// <summary>Encapsulated, because the direct path does not work.</summary>
    [JsonStringEnumMemberName("fallback")]
    Fallback,
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(RoutingChanged))]
[JsonSerializable(typeof(PeerRoute[]))]
public sealed partial class RoutingJson : JsonSerializerContext;
