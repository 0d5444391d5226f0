using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Egress;

/// <summary>A change of the egress IPs that a node's pods use, or of the nodes that hold them.</summary>
/// <param name="Reason">The cause, as a sentence: "EgressAddress billing changed".</param>
/// <param name="Paths">The egress paths of new and changed EgressAddress objects. A changed object keeps its number (its cluster-wide id).</param>
/// <param name="RemovedPaths">The numbers of deleted EgressAddress objects.</param>
/// <param name="Pods">The new egress settings of these pods.</param>
/// <param name="RemovedPods">The keys of pods that are gone.</param>
public sealed record EgressChanged(
    [property: Redact(Sensitive.Description), JsonPropertyName("because")] string Reason,
    [property: JsonPropertyName("ways")] ImmutableArray<EgressPath> Paths,
    [property: JsonPropertyName("removedWays")] ImmutableArray<EgressNumber> RemovedPaths,
    ImmutableArray<PodEgress> Pods,
    [property: Redact(Sensitive.PodKey), JsonPropertyName("freedPods")] ImmutableArray<string> RemovedPods)
    : FeatureEvent, IInterningEvent, IPodEvent, IBatchEvent
{
    /// <summary>
    /// All allocated LoadBalancer IPs, sorted. They are not external destinations, and the pod's own node forwards to them. Null if unchanged.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<IpAddress>? Services { get; init; }

    /// <summary>What each object changed, if there are several; else null. <see cref="Reason"/> then names the first few.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<EgressChangeCause>? Causes { get; init; }

    /// <summary>The kind of the stream that these events belong to.</summary>
    public const string StreamKind = "node-egress";

    public static PersistenceId Stream(NodeName node) => new(StreamKind, node.Value);

    [JsonIgnore]
    public bool IsEmpty => Paths.IsEmpty && RemovedPaths.IsEmpty && Pods.IsEmpty && RemovedPods.IsEmpty && Services is null;

    /// <summary>The cause texts that flow cookies refer to by id. These events carry them, because the flows are derived directly from them.</summary>
    [JsonIgnore]
    public ImmutableArray<(long Id, string Text)> Texts =>
        [.. Paths.Select(path => path.Owner).Append(Source).Select(CookieCause.Of).Select(cause => (cause.Id, cause.Text))];

    public override string Summarize()
    {
        List<string> details = Paths.IsEmpty ? [] : [JoinTruncated(Paths, "; ")];
        if (Pods.Length + RemovedPods.Length is > 0 and var pods)
            details.Add(string.Create(CultureInfo.InvariantCulture, $"{pods} pod{(pods == 1 ? "" : "s")}"));
        return details.Count == 0 ? Reason : $"{Reason}: {string.Join("; ", details)}";
    }

    public bool IsAbout(string pod) => Pods.Any(p => p.Key == pod) || RemovedPods.Contains(pod);

    /// <param name="causes">Empty keeps the reason.</param>
    public EgressChanged WithCauses(ImmutableArray<EgressChangeCause> causes) => causes.IsEmpty ? this
        : this with { Reason = BatchReason.Of([.. causes.Select(cause => cause.Reason)]), Causes = causes.Length > 1 ? causes : null };

    /// <param name="subject">A pod, or an EgressAddress as <c>NAME#NUMBER</c> or as its <see cref="EgressPath.Owner"/>.</param>
    public IEvent Narrow(string subject)
    {
        var number = EgressNumber.TryParse(subject.AsSpan(subject.LastIndexOf('#') + 1), null, out var parsed) ? parsed
            : Paths.FirstOrDefault(path => path.Owner.Value == subject)?.Number;
        if (Causes?.FirstOrDefault(cause => number is null ? cause.Pods.Contains(subject) : cause.Number == number) is not { } found)
            return this;
        return WithCauses([found]) with
        {
            Paths = [.. Paths.Where(path => path.Number == found.Number)], RemovedPaths = [.. RemovedPaths.Where(removed => removed == found.Number)],
            Pods = [.. Pods.Where(pod => found.Pods.Contains(pod.Key))], RemovedPods = [.. RemovedPods.Where(found.Pods.Contains)], Services = null,
        };
    }
}

/// <summary>One of the object changes that an <see cref="EgressChanged"/> merges.</summary>
/// <param name="Reason">The object's change, as a sentence.</param>
/// <param name="Number">The changed EgressAddress; null if the object is a pod.</param>
/// <param name="Pods">The keys of the pods whose egress settings it changed.</param>
public sealed record EgressChangeCause(
    [property: Redact(Sensitive.Description), JsonPropertyName("because")] string Reason,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] EgressNumber? Number,
    [property: Redact(Sensitive.PodKey)] ImmutableArray<string> Pods);

/// <summary>Where the traffic of the pods that an EgressAddress selects leaves the cluster.</summary>
/// <param name="Name">The object's name.</param>
/// <param name="EgressIps">The egress IPs and their nodes, at most one per IP family. Its pods' egress traffic of another family is dropped.</param>
public sealed record EgressPath(EgressNumber Number, [property: Redact(Sensitive.Name)] string Name,
    [property: JsonPropertyName("exits")] ImmutableArray<EgressIpAssignment> EgressIps)
{
    /// <summary>The kind of <see cref="Owner"/>.</summary>
    public const string OwnerKind = "egress-address";

    /// <summary>The owner of the object's flows.</summary>
    [JsonIgnore]
    public PersistenceId Owner => new(OwnerKind, Name);

    public EgressIpAssignment? EgressIpOf(bool isV6) => EgressIps.FirstOrDefault(e => e.Address.IsV6 == isV6);

    // An ImmutableArray compares by reference, and this is a value.
    public bool Equals(EgressPath? other) => other is not null && (Number, Name) == (other.Number, other.Name) && EgressIps.SequenceEqual(other.EgressIps);

    public override int GetHashCode() => HashCode.Combine(Number, Name);

    public override string ToString() =>
        $"EgressAddress {Name} {(EgressIps.IsEmpty ? "has no address" : $"leaves under {string.Join(" and ", EgressIps)}")}";
}

/// <summary>An egress IP and its node.</summary>
/// <param name="Node">The node that holds it now; null: none, so the pods' egress traffic is dropped.</param>
public sealed record EgressIpAssignment(
    IpAddress Address, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] NodeName? Node)
{
    public override string ToString() => $"{Address} {(Node is { } node ? $"at node {node}" : "at no node")}";
}

/// <summary>The EgressAddress that applies to a pod on this node.</summary>
/// <param name="Number">The EgressAddress's id; null if none selects the pod, which then uses its node's address.</param>
public sealed record PodEgress(
    PodRef Pod, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] EgressNumber? Number)
{
    [JsonIgnore]
    public string Key => Pod.ToString();

    /// <summary>An earlier pod of the same name that still has a sandbox here, as after a forced deletion.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public PodEgress? Predecessor { get; init; }

    /// <summary>This pod and its predecessors as separate entries.</summary>
    public IEnumerable<PodEgress> Flatten() => Predecessor is null ? [this] : Predecessor.Flatten().Prepend(this with { Predecessor = null });
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = false)]
[JsonSerializable(typeof(EgressChanged))]
public sealed partial class EgressJson : JsonSerializerContext;
