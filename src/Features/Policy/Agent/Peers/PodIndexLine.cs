using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>A pod from the cluster-wide watch.</summary>
/// <param name="Node">Null until it is scheduled.</param>
internal sealed record WatchedPod(PodInfo Info, string? Node);

/// <summary>One line of <c>/v1/pod-index</c>: some of the pods that the leader watches.</summary>
/// <param name="ResourceVersion">The same in all lines of a response.</param>
internal sealed record PodIndexLine(string ResourceVersion, ImmutableArray<PodIndexLine.Replicas> Workloads)
{
    public const string Path = "/v1/pod-index";

    /// <summary>Increment it when the output of <see cref="PodInfoReader"/> changes, or a new release would keep pod data parsed by an old one.</summary>
    public const string Format = "2";

    /// <summary>Indexing this many pods blocks the receiver's event loop for a few milliseconds.</summary>
    private const int PodsPerLine = 500;

    /// <summary>Gives at least one line, so that an empty cluster has a version too.</summary>
    public static IEnumerable<PodIndexLine> Of(InformerSnapshot<WatchedPod> snapshot) =>
        snapshot.Objects.Values.Chunk(PodsPerLine).DefaultIfEmpty([]).Select(pods => new PodIndexLine(snapshot.ResourceVersion, [.. GroupReplicas(pods)]));

    public IEnumerable<WatchedPod> Pods() =>
        from workload in Workloads
        from pod in workload.Pods
        select new WatchedPod(new PodInfo(workload.Namespace, pod.Name, workload.Labels, pod.Addresses, workload.Ports)
        {
            IsHostNetwork = pod.IsHostNetwork,
            Networks = pod.Networks ?? ImmutableSortedDictionary<string, ImmutableArray<IpAddress>>.Empty,
            Precedence = new AddressPrecedence(IsAttached: false, pod.IsTerminating, pod.Since),
        }, pod.Node);

    private static IEnumerable<Replicas> GroupReplicas(WatchedPod[] pods)
    {
        for (var (first, end) = (0, 1); first < pods.Length; end++)
        {
            var info = pods[first].Info;
            if (end < pods.Length && pods[end].Info is var next
                && next.Namespace == info.Namespace && next.Labels.SequenceEqual(info.Labels) && next.Ports.SequenceEqual(info.Ports))
                continue;
            yield return new Replicas(info.Namespace, info.Labels, info.Ports, [.. pods[first..end].Select(Replica.Of)]);
            first = end;
        }
    }

    /// <summary>Consecutive pods with the same labels and named ports.</summary>
    internal sealed record Replicas(
        string Namespace, ImmutableSortedDictionary<string, string> Labels, ImmutableArray<NamedPort> Ports, ImmutableArray<Replica> Pods);

    internal sealed record Replica(string Name, ImmutableArray<IpAddress> Addresses, DateTimeOffset Since = default, string? Node = null,
        bool IsHostNetwork = false, [property: JsonPropertyName("isLeaving")] bool IsTerminating = false,
        ImmutableSortedDictionary<string, ImmutableArray<IpAddress>>? Networks = null)
    {
        public static Replica Of(WatchedPod pod) => new(pod.Info.Name, pod.Info.Addresses, pod.Info.Precedence.StartedAt, pod.Node, pod.Info.IsHostNetwork,
            pod.Info.Precedence.IsTerminating, pod.Info.Networks.IsEmpty ? null : pod.Info.Networks);
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(PodIndexLine))]
internal sealed partial class PodIndexJson : JsonSerializerContext;
