using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;

namespace Fabric.Policy;

/// <summary>Finds the items whose selectors may match given labels, without scanning the others.</summary>
/// <remarks>Each item is indexed by the values of one label that it requires. Only items that require no label are always checked.</remarks>
internal sealed class SelectorIndex<T>
    where T : notnull
{
    private readonly Dictionary<(string Key, string? Value), HashSet<T>> _byLabel = [];
    private readonly HashSet<T> _unindexed = [];

    public bool IsEmpty => _byLabel.Count == 0 && _unindexed.Count == 0;

    public IEnumerable<T> All => _unindexed.Concat(_byLabel.Values.SelectMany(items => items)).Distinct();

    public void Add(LabelSelector selector, T item)
    {
        if (selector.IndexRequirement is not { } key)
        {
            _unindexed.Add(item);
            return;
        }
        foreach (var label in LabelsOf(key))
        {
            if (!_byLabel.TryGetValue(label, out var items))
                _byLabel[label] = items = [];
            items.Add(item);
        }
    }

    public void Remove(LabelSelector selector, T item)
    {
        if (selector.IndexRequirement is not { } key)
        {
            _unindexed.Remove(item);
            return;
        }
        foreach (var label in LabelsOf(key))
        {
            if (_byLabel.TryGetValue(label, out var items) && items.Remove(item) && items.Count == 0)
                _byLabel.Remove(label);
        }
    }

    /// <summary>The items whose selectors may match these labels, without duplicates.</summary>
    public IEnumerable<T> Candidates(ImmutableSortedDictionary<string, string> labels)
    {
        foreach (var item in _unindexed)
            yield return item;
        if (_byLabel.Count == 0)
            yield break;
        foreach (var (key, value) in labels)
        {
            if (_byLabel.TryGetValue((key, value), out var withValue))
            {
                foreach (var item in withValue)
                    yield return item;
            }
            if (_byLabel.TryGetValue((key, null), out var withKey))
            {
                foreach (var item in withKey)
                    yield return item;
            }
        }
    }

    private static IEnumerable<(string Key, string? Value)> LabelsOf(LabelRequirement key) =>
        key.Values.IsEmpty ? [(key.Key, null)] : key.Values.Select(value => (key.Key, (string?)value));
}
