using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;

namespace Fabric.Policy;

/// <summary>Finds the items whose <see cref="PodScope"/> contains a given pod.</summary>
internal sealed class ScopeIndex<T>
    where T : notnull
{
    /// <summary>Items that are limited to one namespace.</summary>
    private readonly Dictionary<string, SelectorIndex<Entry>> _byNamespace = new(StringComparer.Ordinal);

    /// <summary>Items that require a namespace label.</summary>
    private readonly SelectorIndex<Entry> _byNamespaceLabel = new();

    /// <summary>Items that at most exclude some namespaces, indexed by pod label.</summary>
    private readonly SelectorIndex<Entry> _byPodLabel = new();

    /// <summary>The subset of those items that exclude some namespaces.</summary>
    private readonly HashSet<Entry> _excluding = [];

    public void Add(PodScope scope, T item)
    {
        var entry = new Entry(scope, item);
        if (scope.Namespace is { } ns)
        {
            if (!_byNamespace.TryGetValue(ns, out var index))
                _byNamespace[ns] = index = new SelectorIndex<Entry>();
            index.Add(scope.Pods, entry);
        }
        else if (scope.Namespaces.IndexRequirement is not null)
        {
            _byNamespaceLabel.Add(scope.Namespaces, entry);
        }
        else
        {
            _byPodLabel.Add(scope.Pods, entry);
            if (!scope.Namespaces.IsAll)
                _excluding.Add(entry);
        }
    }

    public void Remove(PodScope scope, T item)
    {
        var entry = new Entry(scope, item);
        if (scope.Namespace is { } ns)
        {
            if (!_byNamespace.TryGetValue(ns, out var index))
                return;
            index.Remove(scope.Pods, entry);
            if (index.IsEmpty)
                _byNamespace.Remove(ns);
        }
        else if (scope.Namespaces.IndexRequirement is not null)
        {
            _byNamespaceLabel.Remove(scope.Namespaces, entry);
        }
        else
        {
            _byPodLabel.Remove(scope.Pods, entry);
            _excluding.Remove(entry);
        }
    }

    /// <summary>The items whose scope contains the pod, without duplicates.</summary>
    public IEnumerable<T> Matching(string ns, ImmutableSortedDictionary<string, string> namespaceLabels, ImmutableSortedDictionary<string, string> podLabels)
    {
        var candidates = _byNamespaceLabel.Candidates(namespaceLabels).Concat(_byPodLabel.Candidates(podLabels));
        if (_byNamespace.TryGetValue(ns, out var namespaced))
            candidates = candidates.Concat(namespaced.Candidates(podLabels));
        return candidates.Where(entry => entry.Scope.Matches(ns, namespaceLabels, podLabels)).Select(entry => entry.Item);
    }

    /// <summary>All items that are limited to this namespace.</summary>
    public IEnumerable<T> InNamespace(string ns) => _byNamespace.TryGetValue(ns, out var namespaced) ? namespaced.All.Select(entry => entry.Item) : [];

    /// <summary>All items that may select a namespace with these labels, except those that select every namespace.</summary>
    public IEnumerable<T> ByNamespaceLabels(ImmutableSortedDictionary<string, string> labels) =>
        _byNamespaceLabel.Candidates(labels).Concat(_excluding).Select(entry => entry.Item);

    private readonly record struct Entry(PodScope Scope, T Item);
}
