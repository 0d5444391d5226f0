using System.Collections.Immutable;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>The policies that apply to this node's pods: the projection of the node's <see cref="PoliciesChanged"/> events.</summary>
/// <param name="SequenceNr">
/// The last included event. If the node has observed later ones, a release without policy support skipped them, and this state is out of date.
/// </param>
/// <param name="Sets">The addresses that rules name, by the sets' names.</param>
/// <param name="Pods">By <see cref="PodPolicies.Key"/>.</param>
public sealed record PolicyState(
    long SequenceNr,
    ImmutableSortedDictionary<uint, PolicyRule> Rules,
    [property: Redact(Sensitive.Text, Keys = Sensitive.Selector)] ImmutableSortedDictionary<string, ImmutableSortedSet<PolicyPeer>> Sets,
    [property: Redact(Sensitive.Text, Keys = Sensitive.PodKey)] ImmutableSortedDictionary<string, PodPolicies> Pods) : IStateSlice
{
    public static PolicyState Empty { get; } = new(
        0,
        ImmutableSortedDictionary<uint, PolicyRule>.Empty,
        ImmutableSortedDictionary<string, ImmutableSortedSet<PolicyPeer>>.Empty,
        ImmutableSortedDictionary<string, PodPolicies>.Empty);

    /// <summary>The latest changes of <see cref="Sets"/>; null: none is known.</summary>
    [JsonIgnore]
    public RecentSetChanges? RecentChanges { get; private init; }

    /// <summary>Whether the cluster's policies have been read. Until then, an unknown policy may select a pod that is not in <see cref="Pods"/>.</summary>
    [JsonPropertyName("areRead")]
    public bool HasSynced { get; init; }

    /// <summary>Whether the cluster had any policy when the policies were last read.</summary>
    [JsonPropertyName("anyExist")]
    public bool ClusterHasPolicies { get; init; }

    [JsonIgnore]
    public bool IsEmpty => Rules.IsEmpty && Sets.IsEmpty && Pods.IsEmpty;

    /// <summary>Whether anything that policies drop is to be logged.</summary>
    [JsonIgnore]
    public bool LogsDrops => Pods.Values.Any(p => p.LogsDrops) || Rules.Values.Any(r => r.LogsDrops);

    /// <summary>Whether a rule has a domain name. It takes time in proportion to the rules.</summary>
    [JsonIgnore]
    public bool HasDomains => Rules.Values.Any(r => r.Domain is not null);

    (string Name, JsonTypeInfo Type)? IStateSlice.SnapshotProperty => ("policies", PolicyStateJson.Default.PolicyState);

    IStateSlice IStateSlice.Apply(IEvent e) => e is PoliciesChanged change ? Apply(change.SequenceNr, change) : this;

    public PolicyState Apply(long sequenceNr, PoliciesChanged e)
    {
        var sets = Sets.ToBuilder();
        foreach (var change in e.Sets)
            sets[change.Set] = sets.GetValueOrDefault(change.Set, []).Except(change.Removed).Union(change.Added);
        sets.RemoveRange(e.RemovedSets);
        return new PolicyState(
            sequenceNr,
            Rules.RemoveRange(e.RemovedRules).SetItems(e.Rules.Select(r => KeyValuePair.Create(r.Id, r))),
            sets.ToImmutable(),
            Pods.RemoveRange(e.RemovedPods).SetItems(e.Pods.Select(p => KeyValuePair.Create(p.Key, p))))
        {
            RecentChanges = RecentSetChanges.Append(this, e),
            HasSynced = e.HasSynced ?? HasSynced,
            ClusterHasPolicies = e.ClusterHasPolicies ?? ClusterHasPolicies,
        };
    }
}

public static class PolicyStateSlice
{
    extension(NodeState state)
    {
        /// <summary>The policies that apply to this node's pods.</summary>
        public PolicyState Policies => state.Slice<PolicyState>();
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(PolicyState))]
internal sealed partial class PolicyStateJson : JsonSerializerContext;
