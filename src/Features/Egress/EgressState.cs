using System.Collections.Immutable;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>How this node's pods leave the cluster: the fold over the node's <see cref="EgressChanged"/>.</summary>
/// <param name="Pods">By <see cref="PodEgress.Key"/>. While there are ways, it is not known of a pod that is missing whether one is for it.</param>
public sealed record EgressState(
    ImmutableSortedDictionary<EgressNumber, EgressWay> Ways, ImmutableSortedDictionary<string, PodEgress> Pods) : IPeerPathSource
{
    public static EgressState Empty { get; } = new(
        ImmutableSortedDictionary<EgressNumber, EgressWay>.Empty, ImmutableSortedDictionary.Create<string, PodEgress>(StringComparer.Ordinal));

    // The order is ordinal after reading a snapshot too.
    public ImmutableSortedDictionary<string, PodEgress> Pods { get; init; } = Pods.WithComparers(StringComparer.Ordinal);

    /// <summary>Addresses of Services, which are not outside.</summary>
    public ImmutableArray<IpAddress> Services
    {
        get;
        // Snapshots may lack this property.
        init => field = value.IsDefault ? [] : value;
    } = [];

    /// <summary>Whether the cluster has no egress object, so that all pods leave under their node's address.</summary>
    [JsonIgnore]
    public bool IsEmpty => Ways.IsEmpty;

    (string Name, JsonTypeInfo Type)? IStateSlice.Stored => ("egress", EgressStateJson.Default.EgressState);

    bool IPeerPathSource.UsesTunnel => !IsEmpty;

    IStateSlice IStateSlice.Apply(IEvent e) => e is EgressChanged change ? Apply(change) : this;

    public EgressState Apply(EgressChanged e) => new(
        Ways.RemoveRange(e.RemovedWays).SetItems(e.Ways.Select(w => KeyValuePair.Create(w.Number, w))),
        Pods.RemoveRange(e.FreedPods).SetItems(e.Pods.Select(p => KeyValuePair.Create(p.Key, p))))
    {
        Services = e.Services ?? Services,
    };

    /// <summary>What is known of exactly this pod; null: nothing.</summary>
    public PodEgress? Of(PodRef pod) => Pods.GetValueOrDefault(pod.ToString()) is { } known && known.Pod == pod ? known : null;
}

public static class EgressStateSlice
{
    extension(NodeState state)
    {
        /// <summary>Under which addresses this node's pods leave the cluster.</summary>
        public EgressState Egress => state.Slice<EgressState>();
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(EgressState))]
internal sealed partial class EgressStateJson : JsonSerializerContext;
