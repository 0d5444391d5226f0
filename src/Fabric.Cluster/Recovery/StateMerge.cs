using System.Collections.Immutable;
using Fabric.Actors;

namespace Fabric.Cluster;

/// <summary>A cluster entity. Every node keeps a replica of its state, from which its stream can be rebuilt.</summary>
public interface IReplicatedEntity<TState> : IEntity<TState>
    where TState : class
{
    /// <summary>Combines a replica with the store's state. The result must keep the entity's invariants. Pure.</summary>
    TState Merge(StateMerge<TState> merge);
}

/// <summary>A three-way merge of a node's replica and a store that has lost some of the replica's events.</summary>
/// <param name="Base">The store's state right after the loss. Changes since then are newer than the replica.</param>
/// <param name="IsBaseAncestor">Whether the replica descends from the base. Entries that only the base has were then deleted.</param>
public sealed record StateMerge<TState>(TState Base, TState Replica, TState Stored, bool IsBaseAncestor)
{
    /// <summary>Receives a message for each resource that has two owners, with both and a remedy.</summary>
    public List<string> Conflicts { get; init; } = [];

    public StateMerge<TPart> Select<TPart>(Func<TState, TPart> selector) =>
        new(selector(Base), selector(Replica), selector(Stored), IsBaseAncestor) { Conflicts = Conflicts };

    /// <summary>Merges one value, with the precedence of <see cref="MergeEntries"/>. Null counts as absent.</summary>
    public TValue MergeValue<TValue>(Func<TState, TValue> selector) =>
        selector(Replica) is null || selector(Base) is { } before && !before.Equals(selector(Stored)) ? selector(Stored) : selector(Replica);

    /// <summary>
    /// Merges a map. If the store has changed or deleted a key of the base, its version wins; for any other key the replica's does. If two entries share
    /// a resource, the one from the replica is kept.
    /// </summary>
    /// <param name="resourcesOf">The resources that an entry must not share with another.</param>
    /// <param name="describeConflict">Describes an entry that keeps a resource and one that is dropped; null if that needs no action.</param>
    public ImmutableSortedDictionary<TKey, TValue> MergeEntries<TKey, TValue>(Func<TState, ImmutableSortedDictionary<TKey, TValue>> selector,
        Func<TValue, IEnumerable<object>>? resourcesOf = null, Func<TValue, TValue, string?>? describeConflict = null)
        where TKey : notnull
    {
        var (before, replica, stored) = (selector(Base), selector(Replica), selector(Stored));
        var merged = replica.Clear().ToBuilder();
        var owners = new Dictionary<object, TValue>();
        foreach (var (key, value) in replica)
        {
            if (!IsChanged(key))
                Add(key, value);
        }

        foreach (var (key, value) in stored)
        {
            var isDeleted = IsBaseAncestor && before.ContainsKey(key) && !IsChanged(key);
            if (!isDeleted && !merged.ContainsKey(key))
                Add(key, value);
        }

        return merged.ToImmutable();

        bool IsChanged(TKey key) => before.TryGetValue(key, out var old) && !(stored.TryGetValue(key, out var now) && Equals(old, now));

        void Add(TKey key, TValue value)
        {
            List<object> resources = [.. resourcesOf?.Invoke(value) ?? []];
            if (resources.Find(owners.ContainsKey) is not { } taken)
            {
                merged[key] = value;
                resources.ForEach(resource => owners[resource] = value);
            }
            else if (describeConflict?.Invoke(owners[taken], value) is { } message)
            {
                Conflicts.Add(message);
            }
        }
    }
}
