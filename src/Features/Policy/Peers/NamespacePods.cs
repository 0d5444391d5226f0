using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;

namespace Fabric.Policy;

/// <summary>The pods of one namespace, indexed by label.</summary>
internal sealed class NamespacePods(ImmutableSortedDictionary<string, string> labels)
{
    private readonly Dictionary<string, PodInfo> _pods = new(StringComparer.Ordinal);

    /// <summary>Pod names by label value, only for the keys that selectors have used: most labels are never queried.</summary>
    private readonly Dictionary<string, Dictionary<string, HashSet<string>>> _byLabel = new(StringComparer.Ordinal);

    /// <summary>The namespace's own labels.</summary>
    public ImmutableSortedDictionary<string, string> Labels { get; set; } = labels;

    /// <summary>Whether the namespace's object has been read.</summary>
    public bool IsKnown { get; set; }

    public bool IsEmpty => _pods.Count == 0;

    public PodInfo? Get(string name) => _pods.GetValueOrDefault(name);

    public void Set(PodInfo pod)
    {
        Remove(pod.Name);
        _pods[pod.Name] = pod;
        foreach (var (key, byValue) in _byLabel)
            AddToIndex(pod, key, byValue);
    }

    public void Remove(string name)
    {
        if (!_pods.Remove(name, out var old))
            return;
        foreach (var (key, byValue) in _byLabel)
        {
            if (old.Labels.TryGetValue(key, out var value) && byValue[value] is var names && names.Remove(name) && names.Count == 0)
                byValue.Remove(value);
        }
    }

    public IEnumerable<PodInfo> Matching(LabelSelector selector)
    {
        if (selector.IndexRequirement is not { Values.IsEmpty: false } key)
            return _pods.Values.Where(pod => selector.Matches(pod.Labels));
        if (!_byLabel.TryGetValue(key.Key, out var byValue))
        {
            _byLabel[key.Key] = byValue = new Dictionary<string, HashSet<string>>(StringComparer.Ordinal);
            foreach (var pod in _pods.Values)
                AddToIndex(pod, key.Key, byValue);
        }
        return key.Values.SelectMany(value => byValue.GetValueOrDefault(value) ?? []).Select(name => _pods[name]).Where(pod => selector.Matches(pod.Labels));
    }

    private static void AddToIndex(PodInfo pod, string key, Dictionary<string, HashSet<string>> byValue)
    {
        if (!pod.Labels.TryGetValue(key, out var value))
            return;
        if (!byValue.TryGetValue(value, out var names))
            byValue[value] = names = new HashSet<string>(StringComparer.Ordinal);
        names.Add(pod.Name);
    }
}
