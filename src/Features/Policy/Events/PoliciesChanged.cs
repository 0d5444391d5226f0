using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A change of the policies that apply to a node's pods.</summary>
/// <param name="Reason">The object change that caused it, as a sentence: "NetworkPolicy default/db changed".</param>
/// <param name="Rules">New rules, and changed rules with their existing ids.</param>
/// <param name="Pods">The new policies of these pods.</param>
/// <param name="RemovedPods">The keys of pods that no policy selects any more, or that are gone.</param>
public sealed record PoliciesChanged(
    [property: Redact(Sensitive.Description), JsonPropertyName("because")] string Reason,
    ImmutableArray<PolicyRule> Rules,
    ImmutableArray<uint> RemovedRules,
    ImmutableArray<PeerSetChanged> Sets,
    [property: Redact(Sensitive.Selector)] ImmutableArray<string> RemovedSets,
    ImmutableArray<PodPolicies> Pods,
    [property: Redact(Sensitive.PodKey), JsonPropertyName("freedPods")] ImmutableArray<string> RemovedPods)
    : FeatureEvent, IInterningEvent, IPodEvent, IBatchEvent
{
    /// <summary>
    /// True once all of the cluster's policies have been read, which means that a pod that appears in no event is not selected by any policy. False when
    /// the agent stops following policies, and null if unchanged.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    [JsonPropertyName("areRead")]
    public bool? HasSynced { get; init; }

    /// <summary>Whether the cluster has any policy, regardless of the pods that it selects; null if unchanged.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    [JsonPropertyName("anyExist")]
    public bool? ClusterHasPolicies { get; init; }

    /// <summary>The new value of <see cref="PolicyState.DeletedPods"/>; null if unchanged. Earlier releases ignore it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    [Redact(Sensitive.Uid)]
    public ImmutableArray<string>? DeletedPods { get; init; }

    /// <summary>What each object changed, if there are several; else null. <see cref="Reason"/> then names the first few.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<PolicyChangeCause>? Causes { get; init; }

    /// <summary>The kind of these events' sources.</summary>
    public const string StreamKind = "policies";

    public static PersistenceId Stream(NodeName node) => new(StreamKind, node.Value);

    [JsonIgnore]
    public bool IsEmpty => HasSynced is null && ClusterHasPolicies is null && DeletedPods is null
        && Rules.IsEmpty && RemovedRules.IsEmpty && Sets.IsEmpty && RemovedSets.IsEmpty && Pods.IsEmpty && RemovedPods.IsEmpty;

    /// <summary>The cause id that the cookies of policy flows carry, with its text. It is recorded here because the flows derive from these events.</summary>
    [JsonIgnore]
    public ImmutableArray<(long Id, string Text)> Texts => CookieCause.Of(Source) is var cause ? [(cause.Id, cause.Text)] : [];

    public override string Summarize()
    {
        var counts = new List<string>();
        AddCount(Pods.Length + RemovedPods.Length, "pod");
        AddCount(Rules.Length + RemovedRules.Length, "rule");
        AddCount(Sets.Sum(s => s.Added.Length + s.Removed.Length), "peer");
        return counts.Count == 0 ? Reason : $"{Reason}: {string.Join(", ", counts)}";

        void AddCount(int number, string noun)
        {
            if (number > 0)
                counts.Add(string.Create(CultureInfo.InvariantCulture, $"{number} {noun}{(number == 1 ? "" : "s")}"));
        }
    }

    /// <param name="causes">At least one.</param>
    public PoliciesChanged WithCauses(ImmutableArray<PolicyChangeCause> causes) =>
        this with { Reason = BatchReason.Of([.. causes.Select(cause => cause.Reason)]), Causes = causes.Length > 1 ? causes : null };

    public IEvent Narrow(string subject) => Narrow(cause => cause.IsAbout(subject)) ?? this;

    /// <summary>The part of the event that some of its causes led to, for display; null if it lists no such cause.</summary>
    public PoliciesChanged? Narrow(Func<PolicyChangeCause, bool> isWanted)
    {
        if (Causes?.RemoveAll(cause => !isWanted(cause)) is not { IsEmpty: false } causes)
            return null;
        var (rules, pods) = (causes.SelectMany(cause => cause.Rules).ToHashSet(), causes.SelectMany(cause => cause.Pods).ToHashSet(StringComparer.Ordinal));
        var sets = causes.SelectMany(cause => cause.Sets).ToLookup(set => set.Added.IsEmpty && set.Removed.IsEmpty);
        var wholeSets = sets[true].Select(set => set.Set).ToHashSet(StringComparer.Ordinal);
        return WithCauses(causes) with
        {
            Rules = Rules.RemoveAll(rule => !rules.Contains(rule.Id)), RemovedRules = RemovedRules.RemoveAll(id => !rules.Contains(id)),
            Pods = Pods.RemoveAll(pod => !pods.Contains(pod.Key)), RemovedPods = RemovedPods.RemoveAll(key => !pods.Contains(key)),
            Sets = [.. Sets.Where(set => wholeSets.Contains(set.Set)), .. sets[false]], RemovedSets = RemovedSets.RemoveAll(set => !wholeSets.Contains(set)),
        };
    }

    /// <summary>Whether something has changed for the pod on any network.</summary>
    public bool IsAbout(string pod) =>
        Pods.Any(p => $"{p.Namespace}/{p.Name}" == pod) || RemovedPods.Any(p => p == pod || p.StartsWith($"{pod}@", StringComparison.Ordinal));
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = false)]
[JsonSerializable(typeof(PoliciesChanged))]
public sealed partial class PolicyJson : JsonSerializerContext;
