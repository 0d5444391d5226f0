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

    /// <summary>The uids of deleted Pods whose sandboxes are still attached, sorted. They are closed, and don't get a new Pod's rules.</summary>
    [Redact(Sensitive.Uid)]
    public ImmutableArray<string>? DeletedPods { get; init; }

    [JsonIgnore]
    public bool IsEmpty => Rules.IsEmpty && Sets.IsEmpty && !FiltersPods;

    /// <summary>Whether any pod's traffic is filtered.</summary>
    [JsonIgnore]
    public bool FiltersPods => !Pods.IsEmpty || DeletedPods is not null;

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
            DeletedPods = e.DeletedPods is [] ? null : e.DeletedPods ?? DeletedPods,
        };
    }

    /// <summary>The policies of a pod's interfaces on a network; null if none selects it.</summary>
    /// <param name="network">Null: the default network.</param>
    public PodPolicies? PoliciesOf(PodRef pod, NetworkName? network) => DeletedPods?.Contains(pod.Uid) == true
        ? PodPolicies.Closed(pod.Namespace, pod.Name, network) with { IsDeleted = true }
        : Pods.GetValueOrDefault(PodPolicies.KeyOf(pod.Namespace, pod.Name, network));

    /// <summary>The change that turns this state into another.</summary>
    public PoliciesChanged ChangeTo(PolicyState target, string reason)
    {
        var sets = target.Sets.Select(set => PeerSetChanged.Between(set.Key, Sets.GetValueOrDefault(set.Key, []), set.Value))
            .Where(change => !Sets.ContainsKey(change.Set) || !change.Added.IsEmpty || !change.Removed.IsEmpty);
        return new PoliciesChanged(reason,
            [.. target.Rules.Values.Where(rule => rule != Rules.GetValueOrDefault(rule.Id))], [.. Rules.Keys.Except(target.Rules.Keys)],
            [.. sets], [.. Sets.Keys.Except(target.Sets.Keys)],
            [.. target.Pods.Values.Where(pod => pod != Pods.GetValueOrDefault(pod.Key))], [.. Pods.Keys.Except(target.Pods.Keys)])
        {
            HasSynced = target.HasSynced == HasSynced ? null : target.HasSynced,
            ClusterHasPolicies = target.ClusterHasPolicies == ClusterHasPolicies ? null : target.ClusterHasPolicies,
            DeletedPods = DeletedPodsChange(target.DeletedPods ?? []),
        };
    }

    /// <summary>The value of <see cref="PoliciesChanged.DeletedPods"/> that leads to these uids.</summary>
    public ImmutableArray<string>? DeletedPodsChange(ImmutableArray<string> uids) => uids.SequenceEqual(DeletedPods ?? []) ? null : uids;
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
