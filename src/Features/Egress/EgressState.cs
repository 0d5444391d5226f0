using System.Collections.Immutable;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Egress;

/// <summary>The egress IPs of this node's pods, projected from the node's <see cref="EgressChanged"/> events.</summary>
/// <param name="Paths">The egress path (IPs and their nodes) of each EgressAddress.</param>
/// <param name="Pods">By <see cref="PodEgress.Key"/>. While there are egress objects, a missing pod has not been evaluated yet.</param>
public sealed record EgressState(
    [property: JsonPropertyName("ways")] ImmutableSortedDictionary<EgressNumber, EgressPath> Paths,
    ImmutableSortedDictionary<string, PodEgress> Pods) : IPeerPathSource, IEgressIpState
{
    public static EgressState Empty { get; } = new(
        ImmutableSortedDictionary<EgressNumber, EgressPath>.Empty, ImmutableSortedDictionary.Create<string, PodEgress>(StringComparer.Ordinal));

    // The order is ordinal after reading a snapshot too.
    [Redact(Sensitive.Text, Keys = Sensitive.PodKey)]
    public ImmutableSortedDictionary<string, PodEgress> Pods { get; init; } = Pods.WithComparers(StringComparer.Ordinal);

    /// <summary>The LoadBalancer IPs, which are not external destinations.</summary>
    public ImmutableArray<IpAddress> Services
    {
        get;
        // Snapshots may lack this property.
        init => field = value.IsDefault ? [] : value;
    } = [];

    /// <summary>Whether the cluster has no egress object, so that all pods use their node's address.</summary>
    [JsonIgnore]
    public bool IsEmpty => Paths.IsEmpty;

    (string Name, JsonTypeInfo Type)? IStateSlice.SnapshotProperty => ("egress", EgressStateJson.Default.EgressState);

    bool IPeerPathSource.UsesTunnel => !IsEmpty;

    IpAddress? IEgressIpState.AddressOf(string pod, bool isV6) =>
        Pods.GetValueOrDefault(pod)?.Number is { } number ? Paths.GetValueOrDefault(number)?.EgressIpOf(isV6)?.Address : null;

    IEnumerable<(IpAddress Address, string Owner)> IEgressIpState.AssignedTo(NodeName node) =>
        from path in Paths.Values from ip in path.EgressIps where ip.Node == node select (ip.Address, $"EgressAddress {path.Name}");

    IStateSlice IStateSlice.Apply(IEvent e) => e is EgressChanged change ? Apply(change) : this;

    public EgressState Apply(EgressChanged e) => new(
        Paths.RemoveRange(e.RemovedPaths).SetItems(e.Paths.Select(p => KeyValuePair.Create(p.Number, p))),
        Pods.RemoveRange(e.RemovedPods).SetItems(e.Pods.Select(p => KeyValuePair.Create(p.Key, p))))
    {
        Services = e.Services ?? Services,
    };

    /// <summary>The change that turns this state into another.</summary>
    public EgressChanged ChangeTo(EgressState target, string reason) => new(reason,
        [.. target.Paths.Values.Where(path => !path.Equals(Paths.GetValueOrDefault(path.Number)))], [.. Paths.Keys.Except(target.Paths.Keys)],
        [.. target.Pods.Values.Where(pod => pod != Pods.GetValueOrDefault(pod.Key))], [.. Pods.Keys.Except(target.Pods.Keys)])
    {
        Services = target.Services.SequenceEqual(Services) ? null : target.Services,
    };

    /// <summary>The entry for exactly this pod; null if there is none.</summary>
    public PodEgress? FindPod(PodRef pod) => Pods.GetValueOrDefault(pod.ToString())?.Flatten().FirstOrDefault(entry => entry.Pod == pod);
}

public static class EgressStateSlice
{
    extension(NodeState state)
    {
        /// <summary>The egress IPs of this node's pods.</summary>
        public EgressState Egress => state.Slice<EgressState>();
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(EgressState))]
internal sealed partial class EgressStateJson : JsonSerializerContext;
