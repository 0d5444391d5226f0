using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;

namespace Fabric.Policy;

/// <summary>The node's pods with their policies, and the difference from the journal's state.</summary>
internal sealed class PolicyPods
{
    private readonly SortedDictionary<string, SortedDictionary<string, Entry>> _pods = new(StringComparer.Ordinal);
    private ImmutableSortedDictionary<string, PodPolicies>? _syncedState;

    public Entry GetOrAdd(string ns, string name)
    {
        if (!_pods.TryGetValue(ns, out var pods))
            _pods[ns] = pods = new SortedDictionary<string, Entry>(StringComparer.Ordinal);
        if (!pods.TryGetValue(name, out var pod))
            pods[name] = pod = new Entry(ns, name);
        return pod;
    }

    /// <returns>Null: there is none.</returns>
    public Entry? Remove(string ns, string name)
    {
        if (!_pods.TryGetValue(ns, out var pods) || !pods.Remove(name, out var pod))
            return null;
        if (pods.Count == 0)
            _pods.Remove(ns);
        return pod;
    }

    public IEnumerable<Entry> InScope(string ns) => _pods.TryGetValue(ns, out var pods) ? pods.Values : [];

    /// <summary>All pods in the namespaces that the scope may select.</summary>
    public IEnumerable<Entry> InScope(PodScope? scope) =>
        scope is null ? [] : scope.Namespace is { } ns ? InScope(ns) : _pods.Values.SelectMany(pods => pods.Values);

    public void MarkDirty() => _syncedState = null;

    /// <param name="haveIdsChanged">Whether a rule's id has changed.</param>
    public (ImmutableArray<PodPolicies> Changed, ImmutableArray<string> Removed) ChangeFrom(
        ImmutableSortedDictionary<string, PodPolicies> journalled, bool haveIdsChanged)
    {
        if (ReferenceEquals(_syncedState, journalled) && !haveIdsChanged)
            return ([], []);
        var changed = ImmutableArray.CreateBuilder<PodPolicies>();
        var present = new HashSet<string>(StringComparer.Ordinal);
        foreach (var pod in _pods.Values.SelectMany(pods => pods.Values).SelectMany(pod => pod.Networks))
        {
            if (haveIdsChanged)
                pod.Cached = null;
            present.Add(pod.Key);
            var built = pod.Build();
            if (journalled.GetValueOrDefault(pod.Key) is { } old && (ReferenceEquals(old, built) || old.Equals(built)))
                pod.Cached = old;
            else
                changed.Add(built);
        }
        ImmutableArray<string> removed = [.. journalled.Keys.Where(key => !present.Contains(key))];
        _syncedState = changed.Count == 0 && removed.IsEmpty ? journalled : null;
        return (changed.ToImmutable(), removed);
    }

    internal sealed class Entry(string ns, string name)
    {
        public string Namespace => ns;

        public string Name => name;

        /// <summary>Null: its labels are not known.</summary>
        public PodInfo? Pod { get; set; }

        public ImmutableArray<SelectingPolicy> Policies { get; set; } = [];

        /// <summary>One entry for each network on which policies apply to the pod.</summary>
        public ImmutableArray<PodRules> Networks { get; set; } = [];
    }
}
