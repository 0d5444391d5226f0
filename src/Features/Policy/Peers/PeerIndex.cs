using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Indexes the cluster's pods, namespaces, nodes and API servers, to resolve policy selectors to sets of addresses. Not thread-safe.</summary>
/// <remarks>
/// A pod change touches only the subscribed sets that the pod enters, leaves or is in, which are found by label. A namespace change touches its pods in the
/// sets that start or stop selecting the namespace. If several pods claim an address, it is indexed only for its owner.
/// </remarks>
public sealed class PeerIndex
{
    private readonly Dictionary<string, NamespacePods> _namespaces = new(StringComparer.Ordinal);
    private readonly AddressOwners _owners = new();
    private readonly Dictionary<string, NodePeer> _nodes = new(StringComparer.Ordinal);
    private readonly Dictionary<PeerSelector, PeerSet> _sets = [];
    private readonly ScopeIndex<PeerSet> _podSets = new();
    private readonly SelectorIndex<PeerSet> _nodeSets = new();
    private readonly SortedSet<PeerSelector> _changed = [];

    /// <summary>The API server's addresses, by the name of their EndpointSlice.</summary>
    private readonly Dictionary<string, ImmutableArray<PolicyPeer>> _apiServers = new(StringComparer.Ordinal);

    /// <summary>Sets a namespace's labels. Until they are known, its only label is its name.</summary>
    public void SetNamespace(string name, ImmutableSortedDictionary<string, string> labels)
    {
        var ns = GetOrAddNamespace(name);
        ns.IsKnown = true;
        Relabel(name, ns, NamespaceLabels.Of(name, labels));
    }

    /// <summary>Forgets a namespace's labels. Its pods stay until they are removed.</summary>
    public void RemoveNamespace(string name)
    {
        if (!_namespaces.TryGetValue(name, out var ns))
            return;
        ns.IsKnown = false;
        Relabel(name, ns, NamespaceLabels.Of(name));
        RemoveIfEmpty(name, ns);
    }

    public void SetPod(PodInfo pod)
    {
        var old = _owners.GetOriginal(_namespaces.GetValueOrDefault(pod.Namespace)?.Get(pod.Name));
        if (!pod.Equals(old))
            Replace(old, pod);
    }

    public void RemovePod(string ns, string name)
    {
        if (_owners.GetOriginal(_namespaces.GetValueOrDefault(ns)?.Get(name)) is { } old)
            Replace(old, null);
    }

    public void SetNode(string name, ImmutableSortedDictionary<string, string> labels, ImmutableArray<IpAddress> addresses)
    {
        var old = _nodes.GetValueOrDefault(name);
        Replace(old, _nodes[name] = new NodePeer(labels, [.. addresses.Select(a => new PolicyPeer(new Cidr(a, a.Width)))]));
    }

    public void RemoveNode(string name)
    {
        if (_nodes.Remove(name, out var old))
            Replace(old, null);
    }

    /// <summary>Sets the addresses in one of the API server's EndpointSlices; empty if it was deleted.</summary>
    public void SetApiServers(string slice, ImmutableArray<IpAddress> addresses)
    {
        ImmutableArray<PolicyPeer> old = _apiServers.GetValueOrDefault(slice, []), @new = [.. addresses.Select(a => new PolicyPeer(new Cidr(a, a.Width)))];
        _apiServers.Remove(slice);
        if (!@new.IsEmpty)
            _apiServers[slice] = @new;
        foreach (var selector in new[] { PeerSelector.ApiServer, PeerSelector.ApiServer.AsSource() })
        {
            if (_sets.TryGetValue(selector, out var set))
                Replace(set, old, @new);
        }
    }

    /// <summary>Keeps the selector's members up to date until every call has been matched by an <see cref="Unfollow"/>.</summary>
    public void Follow(PeerSelector selector)
    {
        if (!_sets.TryGetValue(selector, out var set))
        {
            _sets[selector] = set = new PeerSet(selector);
            set.Initialize(Find(selector));
            if (selector.Scope is { } scope)
                _podSets.Add(scope, set);
            else if (selector.NodeLabels is { } labels)
                _nodeSets.Add(labels, set);
        }
        set.Followers++;
    }

    public void Unfollow(PeerSelector selector)
    {
        if (!_sets.TryGetValue(selector, out var set) || --set.Followers > 0)
            return;
        _sets.Remove(selector);
        _changed.Remove(selector);
        if (selector.Scope is { } scope)
            _podSets.Remove(scope, set);
        else if (selector.NodeLabels is { } labels)
            _nodeSets.Remove(labels, set);
    }

    /// <summary>The current members. For a selector that is not followed, they are computed on each call.</summary>
    public ImmutableSortedSet<PolicyPeer> Members(PeerSelector selector) =>
        _sets.TryGetValue(selector, out var set) ? set.Members : [.. Find(selector)];

    /// <summary>The followed selectors whose members changed since the last call, in order.</summary>
    public ImmutableArray<PeerSelector> TakeChanged()
    {
        ImmutableArray<PeerSelector> changed = [.. _changed];
        _changed.Clear();
        return changed;
    }

    private NamespacePods GetOrAddNamespace(string name)
    {
        if (!_namespaces.TryGetValue(name, out var ns))
            _namespaces[name] = ns = new NamespacePods(NamespaceLabels.Of(name));
        return ns;
    }

    private void RemoveIfEmpty(string name, NamespacePods ns)
    {
        if (ns is { IsKnown: false, IsEmpty: true })
            _namespaces.Remove(name);
    }

    private void Relabel(string name, NamespacePods ns, ImmutableSortedDictionary<string, string> labels)
    {
        var old = ns.Labels;
        ns.Labels = labels;
        foreach (var set in _podSets.ByNamespaceLabels(old).Union(_podSets.ByNamespaceLabels(labels)))
        {
            var scope = set.Selector.Scope!;
            var isSelected = scope.Namespaces.Matches(labels);
            if (scope.Namespaces.Matches(old) == isSelected)
                continue;
            ImmutableArray<PolicyPeer> peers = [.. ns.Matching(scope.Pods).SelectMany(set.Selector.PeersOf)];
            Replace(set, isSelected ? [] : peers, isSelected ? peers : []);
        }
    }

    /// <summary>Replaces a pod, and updates the other pods that gain or lose addresses as a result.</summary>
    private void Replace(PodInfo? old, PodInfo? @new)
    {
        var affected = _owners.Replace(old, @new);
        var (ns, name) = ((old ?? @new)!.Namespace, (old ?? @new)!.Name);
        if (affected.Count == 0)
        {
            StorePod(ns, name, @new is null ? null : _owners.WithOwnedAddresses(@new));
            return;
        }
        var changes = affected.Select(o => (o.Namespace, o.Name, Pod: (PodInfo?)_owners.WithOwnedAddresses(o)))
            .Append((Namespace: ns, Name: name, Pod: @new is null ? null : _owners.WithOwnedAddresses(@new))).ToArray();
        // Update the pods that gain addresses first, so that an address that stays in a set never leaves it.
        foreach (var (otherNs, other, pod) in changes.OrderByDescending(c => CountOf(c.Pod) - CountOf(_namespaces.GetValueOrDefault(c.Namespace)?.Get(c.Name))))
            StorePod(otherNs, other, pod);

        static int CountOf(PodInfo? pod) => pod is null ? 0 : pod.Addresses.Length + pod.Networks.Values.Sum(a => a.Length);
    }

    /// <param name="pod">The pod with only the addresses that it owns; null if it was deleted.</param>
    private void StorePod(string namespaceName, string podName, PodInfo? pod)
    {
        var ns = GetOrAddNamespace(namespaceName);
        var old = ns.Get(podName);
        if (pod is null)
            ns.Remove(podName);
        else
            ns.Set(pod);
        Replace(namespaceName, ns.Labels, old, pod);
        if (pod is null)
            RemoveIfEmpty(namespaceName, ns);
    }

    private void Replace(string ns, ImmutableSortedDictionary<string, string> labels, PodInfo? old, PodInfo? @new)
    {
        var oldSets = old is null ? [] : _podSets.Matching(ns, labels, old.Labels).ToHashSet();
        if (@new is not null)
        {
            foreach (var set in _podSets.Matching(ns, labels, @new.Labels))
                Replace(set, oldSets.Remove(set) ? [.. set.Selector.PeersOf(old!)] : [], [.. set.Selector.PeersOf(@new)]);
        }
        foreach (var set in oldSets)
            Replace(set, [.. set.Selector.PeersOf(old!)], []);
    }

    private void Replace(NodePeer? old, NodePeer? @new)
    {
        foreach (var set in Sets(old).Union(Sets(@new)))
            Replace(set, PeersIn(set, old), PeersIn(set, @new));

        IEnumerable<PeerSet> Sets(NodePeer? node) => node is null ? [] : _nodeSets.Candidates(node.Labels);
    }

    private void Replace(PeerSet set, ImmutableArray<PolicyPeer> old, ImmutableArray<PolicyPeer> @new)
    {
        if (!old.SequenceEqual(@new) && set.Replace(old, @new))
            _changed.Add(set.Selector);
    }

    private static ImmutableArray<PolicyPeer> PeersIn(PeerSet set, NodePeer? node) =>
        node is not null && set.Selector.NodeLabels!.Matches(node.Labels) ? node.Addresses : [];

    private IEnumerable<PolicyPeer> Find(PeerSelector selector)
    {
        if (selector.NodeLabels is { } labels)
            return _nodes.Values.Where(node => labels.Matches(node.Labels)).SelectMany(node => node.Addresses);
        if (selector.Scope is not { } scope)
            return _apiServers.Values.SelectMany(addresses => addresses);
        var namespaces = scope.Namespace is null ? _namespaces.Values.Where(ns => scope.Namespaces.Matches(ns.Labels))
            : _namespaces.TryGetValue(scope.Namespace, out var only) ? [only]
            : [];
        return namespaces.SelectMany(ns => ns.Matching(scope.Pods)).SelectMany(selector.PeersOf);
    }

    private sealed record NodePeer(ImmutableSortedDictionary<string, string> Labels, ImmutableArray<PolicyPeer> Addresses);
}
