using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Egress;

/// <summary>A change of how a node's pods leave the cluster: under which egress objects' addresses, and which nodes have these.</summary>
/// <param name="Because">What led to it, as a sentence: "EgressAddress billing changed".</param>
/// <param name="Ways">New objects, and changed ones under the number that they had.</param>
/// <param name="RemovedWays">Objects that are gone.</param>
/// <param name="Pods">What now holds for these pods.</param>
/// <param name="FreedPods">The keys of pods that are gone.</param>
public sealed record EgressChanged(
    [property: Redact(Sensitive.Description)] string Because,
    ImmutableArray<EgressPath> Ways,
    ImmutableArray<EgressNumber> RemovedWays,
    ImmutableArray<PodEgress> Pods,
    [property: Redact(Sensitive.PodKey)] ImmutableArray<string> FreedPods) : FeatureEvent, IInterningEvent, IPodEvent
{
    /// <summary>
    /// All addresses of Services that the cluster has given, in order. They are not outside, and the pods' own node leads there. Null if they have not changed.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<IpAddress>? Services { get; init; }

    /// <summary>The kind of these events' sources.</summary>
    public const string StreamKind = "node-egress";

    public static PersistenceId Stream(NodeName node) => new(StreamKind, node.Value);

    [JsonIgnore]
    public bool IsEmpty => Ways.IsEmpty && RemovedWays.IsEmpty && Pods.IsEmpty && FreedPods.IsEmpty && Services is null;

    /// <summary>The flows of an object follow from these events themselves, so they bring the text of the flows' cause.</summary>
    [JsonIgnore]
    public ImmutableArray<(long Id, string Text)> Texts =>
        [.. Ways.Select(w => w.Owner).Append(Source).Select(CauseSet.Of).Select(cause => (cause.Id, cause.Text))];

    public override string Summarize()
    {
        var what = Ways.Select(w => w.ToString()).ToList();
        if (Pods.Length + FreedPods.Length is > 0 and var pods)
            what.Add(string.Create(CultureInfo.InvariantCulture, $"{pods} pod{(pods == 1 ? "" : "s")}"));
        return what.Count == 0 ? Because : $"{Because}: {string.Join("; ", what)}";
    }

    public bool IsAbout(string pod) => Pods.Any(p => p.Key == pod) || FreedPods.Contains(pod);
}

/// <summary>Where the pods of an egress object leave the cluster.</summary>
/// <param name="Name">The object's name.</param>
/// <param name="Exits">One for each family of which it has an address. In another family its pods do not leave.</param>
public sealed record EgressPath(EgressNumber Number, [property: Redact(Sensitive.Identifier)] string Name, ImmutableArray<EgressExit> Exits)
{
    /// <summary>The kind of <see cref="Owner"/>.</summary>
    public const string OwnerKind = "egress-address";

    /// <summary>Whose the object's flows are.</summary>
    [JsonIgnore]
    public PersistenceId Owner => new(OwnerKind, Name);

    public EgressExit? ExitOf(bool isV6) => Exits.FirstOrDefault(e => e.Address.IsV6 == isV6);

    // An ImmutableArray compares by reference, and this is a value.
    public bool Equals(EgressPath? other) => other is not null && (Number, Name) == (other.Number, other.Name) && Exits.SequenceEqual(other.Exits);

    public override int GetHashCode() => HashCode.Combine(Number, Name);

    public override string ToString() =>
        $"EgressAddress {Name} {(Exits.IsEmpty ? "has no address" : $"leaves under {string.Join(" and ", Exits)}")}";
}

/// <summary>An address under which pods leave the cluster.</summary>
/// <param name="Node">Who has it now; null: nobody, so the pods are cut off from the outside.</param>
public sealed record EgressExit(
    IpAddress Address, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] NodeName? Node)
{
    public override string ToString() => $"{Address} {(Node is { } node ? $"at node {node}" : "at no node")}";
}

/// <summary>By which egress object a pod of the node leaves the cluster.</summary>
/// <param name="Number">Null: no object selects it, and it leaves under its node's address.</param>
public sealed record PodEgress(
    PodRef Pod, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] EgressNumber? Number)
{
    [JsonIgnore]
    public string Key => Pod.ToString();
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = false)]
[JsonSerializable(typeof(EgressChanged))]
public sealed partial class EgressJson : JsonSerializerContext;
