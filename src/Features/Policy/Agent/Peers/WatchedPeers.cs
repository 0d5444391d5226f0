using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Policy.Agent;

/// <summary>Computes members from cluster-wide watches of pods, nodes and Services. Each watch runs as long as a followed selector needs it.</summary>
/// <remarks>With <see cref="IsWatching"/> off it knows this node's own pods only.</remarks>
internal sealed partial class WatchedPeers(IKubernetesApi api, NodeName node, TimeProvider time, ILogger<WatchedPeers> log, Func<double> jitter) : IPeerSets
{
    private readonly PeerIndex _index = new();

    /// <summary>The pods that the index got from this node instead of the watch. A later pod with the same name may run on another node.</summary>
    private readonly Dictionary<(string, string), PodInfo> _own = [];

    private readonly ChangeSignal _follows = new();
    private ImmutableSortedSet<PeerSelector> _followed = [];
    private readonly HashSet<string> _nodeNames = new(StringComparer.Ordinal);
    private Informer<PodObject, WatchedPod>? _pods;
    private PodInfo? _last;
    private bool _knowsPods;
    private bool _knowsNodes;

    /// <summary>Whether to watch the cluster's objects.</summary>
    public bool IsWatching { get; set => Set(ref field, value); } = true;

    /// <summary>Whether to watch the pods even if no followed selector needs them.</summary>
    public bool KeepsPods { get; set => Set(ref field, value); }

    /// <summary>A source of the initial pod list, which is tried before the API server.</summary>
    public SnapshotSource<WatchedPod>? CopyPods { get; set; }

    /// <summary>All pods of the cluster; null unless they are being watched and are up to date.</summary>
    public InformerSnapshot<WatchedPod>? PodSnapshot => _pods?.Snapshot;

    public Action<PeerSelector, string?>? Changed { get; set; }

    public void Follow(ImmutableSortedSet<PeerSelector> selectors) => Follow(selectors.Except(_followed), _followed.Except(selectors));

    public void Follow(IReadOnlyCollection<PeerSelector> added, IReadOnlyCollection<PeerSelector> removed)
    {
        foreach (var selector in added)
            _index.Follow(selector);
        foreach (var selector in removed)
            _index.Unfollow(selector);
        _followed = _followed.Except(removed).Union(added);
        _follows.Raise();
    }

    public ImmutableSortedSet<PolicyPeer>? Members(PeerSelector selector) =>
        (selector.Scope is not null ? _knowsPods : selector.NodeLabels is not null ? _knowsNodes : KnowsServices(selector)) ? _index.Members(selector) : null;

    /// <summary>Corrects the members from another agent with this node's own pods: the node learns who owns an address before the API does.</summary>
    public ImmutableSortedSet<PolicyPeer> Correct(PeerSelector selector, ImmutableSortedSet<PolicyPeer> told) => selector.Scope is null ? told
        : told.Except(_own.Values.Where(pod => pod.Claim.IsAttached).SelectMany(pod => In(told, selector, pod))).Union(_index.Members(selector));

    /// <summary>The members that have an address of the pod.</summary>
    public static IEnumerable<PolicyPeer> In(ImmutableSortedSet<PolicyPeer> members, PeerSelector selector, PodInfo pod)
    {
        foreach (var address in selector.AddressesOf(pod))
        {
            var host = new Cidr(address, address.Width);
            // Members with ports sort after this position.
            var first = members.IndexOf(new PolicyPeer(host));
            for (var next = first < 0 ? ~first : first; next < members.Count && members[next].Block == host; next++)
                yield return members[next];
        }
    }

    public void SetOwn(PodInfo pod)
    {
        _own[(pod.Namespace, pod.Name)] = pod;
        _index.SetPod(Newer(pod, Elsewhere(pod.Namespace, pod.Name)));
        NotifyChange("Pod", pod.Namespace, pod.Name);
    }

    public void RemoveOwn(string ns, string name)
    {
        if (!_own.Remove((ns, name)))
            return;
        if (Elsewhere(ns, name) is { } successor)
            _index.SetPod(successor.Info);
        else
            _index.RemovePod(ns, name);
        NotifyChange("Pod", ns, name, "is gone");
    }

    public void SetNamespace(string name, ImmutableSortedDictionary<string, string>? labels)
    {
        if (labels is null)
            _index.RemoveNamespace(name);
        else
            _index.SetNamespace(name, labels);
        NotifyChange("Namespace", null, name, labels is null ? "was deleted" : "changed");
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await TaskGroup.RunAsync(term =>
            [
                WatchAsync(s => s.Scope is not null, Pods, KnowPods, ForgetPod, term, isKept: () => KeepsPods),
                WatchAsync(s => s.NodeLabels is not null, Nodes, isKnown => _knowsNodes = isKnown, ForgetNode, term),
                WatchAsync(IsOfEndpoints, Services, isKnown => _knowsServices = isKnown, key => Take(key, (ServicePorts?)null), term),
                WatchAsync(IsOfEndpoints, Endpoints, isKnown => _knowsEndpoints = isKnown, key => Take(key, (SliceEndpoints?)null), term),
                WatchAsync(s => s == PeerSelector.ServiceAddresses, Addresses, isKnown => _knowsAddresses = isKnown, key => Take(key, []), term),
            ], cancellationToken);
    }

    private void Set(ref bool setting, bool value)
    {
        if (setting == value)
            return;
        setting = value;
        _follows.Raise();
    }

    /// <summary>Watches as long as a selector needs it, then discards the objects, because they would become stale.</summary>
    private async Task WatchAsync<T, TKept>(
        Predicate<PeerSelector> needs, Func<Informer<T, TKept>> make, Action<bool> know, Action<ObjectKey> forget, CancellationToken cancellationToken,
        Func<bool>? isKept = null)
        where T : class, IApiObject
    {
        while (true)
        {
            await UntilAsync(isNeeded: true, cancellationToken);
            using var term = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var objects = make();
            await TaskGroup.RunAsync([objects.RunAsync(term.Token), KnowAsync(objects, term.Token), UntilAsync(isNeeded: false, term.Token)], term);
            cancellationToken.ThrowIfCancellationRequested();
            know(false);
            foreach (var key in objects.Objects.Keys)
                forget(key);
        }

        Task UntilAsync(bool isNeeded, CancellationToken ended) =>
            _follows.UntilAsync(() => (IsWatching && (isKept?.Invoke() == true || _followed.Any(s => needs(s)))) == isNeeded, ended);

        async Task KnowAsync(Informer<T, TKept> objects, CancellationToken ended)
        {
            for (var isKnown = false; ; )
            {
                var seen = objects.Changed.Count;
                if (objects.HasSynced && !isKnown)
                {
                    know(isKnown = true);
                    foreach (var selector in _followed.Where(s => needs(s)))
                        Changed?.Invoke(selector, null);
                }
                await objects.Changed.WaitAsync(seen, ended);
            }
        }
    }

    // A list from the API server's cache would not be paginated. This node's own pods are included, because the next leader needs them.
    private Informer<PodObject, WatchedPod> Pods() => _pods = new(api, PodObject.Resource, ObjectQuery.All,
        pod => Take(new WatchedPod(PodInfoReader.Read(pod), pod.Spec?.NodeName)), time, log, jitter)
    {
        Copy = CopyPods is { } copy ? (add, cancellationToken) => copy((key, pod) => add(key, Take(pod)), cancellationToken) : null,
        OnChanged = (key, pod) =>
        {
            if (pod is null)
                ForgetPod(key);
        },
    };

    private void KnowPods(bool areKnown)
    {
        _knowsPods = areKnown;
        if (areKnown)
            return;
        _pods = null;
        _nodeNames.Clear();
    }

    private Informer<NodeObject, bool> Nodes() => new(api, NodeObject.Resource, ObjectQuery.All, Take, time, log, jitter)
    {
        OnChanged = (key, isThere) =>
        {
            if (!isThere)
                ForgetNode(key);
        },
    };

    private void ForgetPod(ObjectKey pod)
    {
        if (_own.TryGetValue((pod.Namespace!, pod.Name), out var own))
            _index.SetPod(own);
        else
            _index.RemovePod(pod.Namespace!, pod.Name);
        NotifyChange("Pod", pod.Namespace, pod.Name, "is gone");
    }

    private void ForgetNode(ObjectKey gone)
    {
        _index.RemoveNode(gone.Name);
        NotifyChange("Node", null, gone.Name, "is gone");
    }

    private WatchedPod Take(WatchedPod seen)
    {
        var key = new ObjectKey(seen.Info.Namespace, seen.Info.Name);
        // Reuse the cached object if a relist returns an equal one.
        var pod = _pods?.Objects.GetValueOrDefault(key) is { } known && known == seen ? known : new WatchedPod(Shared(seen.Info, _last), Shared(seen.Node));
        _last = pod.Info;
        if (pod.Node == node.Value)
        {
            ForgetPod(key);
            return pod;
        }
        _index.SetPod(_own.TryGetValue((key.Namespace!, key.Name), out var own) ? Newer(own, pod) : pod.Info);
        NotifyChange("Pod", key.Namespace, key.Name);
        return pod;
    }

    private WatchedPod? Elsewhere(string ns, string name) =>
        _pods?.Objects.GetValueOrDefault(new ObjectKey(ns, name)) is { } pod && pod.Node != node.Value ? pod : null;

    /// <summary>After a forced deletion, a pod's sandbox is still here while its successor of the same name runs on another node.</summary>
    private static PodInfo Newer(PodInfo own, WatchedPod? other) => other is { Node: not null } && other.Info.Claim.Since >= own.Claim.Since ? other.Info : own;

    private string? Shared(string? nodeName) =>
        nodeName is null || _nodeNames.Add(nodeName) || !_nodeNames.TryGetValue(nodeName, out var known) ? nodeName : known;

    /// <summary>Reuses the previous pod's equal labels and ports. Replicas are adjacent in a list, and copies would take half the index's memory.</summary>
    private static PodInfo Shared(PodInfo pod, PodInfo? previous) => previous is null || previous.Namespace != pod.Namespace ? pod : pod with
    {
        Namespace = previous.Namespace,
        Labels = pod.Labels.SequenceEqual(previous.Labels) ? previous.Labels : pod.Labels,
        Ports = pod.Ports.SequenceEqual(previous.Ports) ? previous.Ports : pod.Ports,
    };

    /// <summary>Adds a node to an index, with the addresses that rules match for it.</summary>
    public static void Put(PeerIndex index, NodeObject node) =>
        index.SetNode(node.Metadata.Name ?? "", node.Metadata.Labels ?? ImmutableSortedDictionary<string, string>.Empty, node.AddressesOfNode());

    private bool Take(NodeObject seen)
    {
        Put(_index, seen);
        NotifyChange("Node", null, seen.Metadata.Name ?? "");
        return true;
    }

    private void NotifyChange(string kind, string? ns, string name, string what = "changed")
    {
        foreach (var selector in _index.TakeChanged())
        {
            // Otherwise every pod of the initial list would be reported as a change.
            if (!IsWatching || Members(selector) is not null)
                Changed?.Invoke(selector, $"{kind} {(ns is null ? "" : $"{ns}/")}{name} {what}");
        }
    }
}
