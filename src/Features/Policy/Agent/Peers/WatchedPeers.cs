using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Policy.Agent;

/// <summary>Computes the addresses that policy selectors match, by watching all pods, nodes and API servers. A watch runs only while it is needed.</summary>
/// <remarks>With <see cref="IsWatching"/> off it knows this node's own pods only.</remarks>
internal sealed class WatchedPeers(IKubernetesApi api, NodeName node, TimeProvider time, ILogger<WatchedPeers> log, Func<double> jitter)
{
    private static readonly ObjectQuery s_apiServers = new(ApiServerService.Namespace, $"{EndpointSliceObject.ServiceNameLabel}={ApiServerService.Name}");

    private readonly PeerIndex _index = new();

    /// <summary>The pods that the index got from this node instead of the watch. A later pod with the same name may run on another node.</summary>
    private readonly Dictionary<(string, string), PodInfo> _localPods = [];

    private readonly ChangeSignal _demandChanged = new();
    private ImmutableSortedSet<PeerSelector> _followed = [];
    private readonly HashSet<string> _nodeNames = new(StringComparer.Ordinal);
    private Informer<PodObject, WatchedPod>? _pods;
    private PodInfo? _previousPod;
    private bool _podsSynced;
    private bool _nodesSynced;
    private bool _apiServersSynced;

    /// <summary>Whether to watch the cluster's objects.</summary>
    public bool IsWatching { get; set => SetAndSignal(ref field, value); } = true;

    /// <summary>Whether to watch the pods even if no followed selector needs them.</summary>
    public bool AlwaysWatchesPods { get; set => SetAndSignal(ref field, value); }

    /// <summary>A source of the initial pod list, which is tried before the API server.</summary>
    public SnapshotSource<WatchedPod>? CopyPods { get; set; }

    /// <summary>All pods of the cluster; null unless they are being watched and are up to date.</summary>
    public InformerSnapshot<WatchedPod>? PodSnapshot => _pods?.Snapshot;

    public Action<PeerSelector, string?>? Changed { get; set; }

    public void Follow(IReadOnlyCollection<PeerSelector> added, IReadOnlyCollection<PeerSelector> removed)
    {
        foreach (var selector in added)
            _index.Follow(selector);
        foreach (var selector in removed)
            _index.Unfollow(selector);
        _followed = _followed.Except(removed).Union(added);
        _demandChanged.Raise();
    }

    public ImmutableSortedSet<PolicyPeer>? Members(PeerSelector selector) =>
        (selector.Scope is not null ? _podsSynced : selector.NodeLabels is not null ? _nodesSynced : _apiServersSynced)
            ? _index.Members(selector) : null;

    /// <summary>Corrects the members from another agent with this node's own pods: the node learns who owns an address before the API does.</summary>
    public ImmutableSortedSet<PolicyPeer> ApplyLocalPods(PeerSelector selector, ImmutableSortedSet<PolicyPeer> received) => selector.Scope is null ? received
        : received.Except(_localPods.Values.Where(pod => pod.Precedence.IsAttached).SelectMany(pod => MembersOfPod(received, selector, pod)))
            .Union(_index.Members(selector));

    /// <summary>The members that have an address of the pod.</summary>
    public static IEnumerable<PolicyPeer> MembersOfPod(ImmutableSortedSet<PolicyPeer> members, PeerSelector selector, PodInfo pod)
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

    public void SetLocalPod(PodInfo pod)
    {
        _localPods[(pod.Namespace, pod.Name)] = pod;
        _index.SetPod(Newer(pod, FindRemotePod(pod.Namespace, pod.Name)));
        NotifyChange("Pod", pod.Namespace, pod.Name);
    }

    public void RemoveLocalPod(string ns, string name)
    {
        if (!_localPods.Remove((ns, name)))
            return;
        if (FindRemotePod(ns, name) is { } successor)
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
        await TaskGroup.RunAsync(token =>
            [
                WatchAsync(s => s.Scope is not null, NewPodInformer, SetPodsSynced, ForgetPod, token, isAlwaysNeeded: () => AlwaysWatchesPods),
                WatchAsync(s => s.NodeLabels is not null, NewNodeInformer, synced => _nodesSynced = synced, ForgetNode, token),
                WatchAsync(s => s.IsApiServer, NewApiServerInformer, synced => _apiServersSynced = synced, slice => IndexApiServers(slice, []), token),
            ], cancellationToken);
    }

    private void SetAndSignal(ref bool setting, bool value)
    {
        if (setting == value)
            return;
        setting = value;
        _demandChanged.Raise();
    }

    /// <summary>Watches as long as a selector needs it, then discards the objects, because they would become stale.</summary>
    private async Task WatchAsync<T, TKept>(
        Predicate<PeerSelector> needs, Func<Informer<T, TKept>> newInformer, Action<bool> setSynced, Action<ObjectKey> forget,
        CancellationToken cancellationToken, Func<bool>? isAlwaysNeeded = null)
        where T : class, IApiObject
    {
        while (true)
        {
            await UntilAsync(isNeeded: true, cancellationToken);
            using var watchCts = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var objects = newInformer();
            await TaskGroup.RunAsync(
                [objects.RunAsync(watchCts.Token), ReportSyncAsync(objects, watchCts.Token), UntilAsync(isNeeded: false, watchCts.Token)], watchCts);
            cancellationToken.ThrowIfCancellationRequested();
            setSynced(false);
            foreach (var key in objects.Objects.Keys)
                forget(key);
        }

        Task UntilAsync(bool isNeeded, CancellationToken token) =>
            _demandChanged.UntilAsync(() => (IsWatching && (isAlwaysNeeded?.Invoke() == true || _followed.Any(s => needs(s)))) == isNeeded, token);

        async Task ReportSyncAsync(Informer<T, TKept> objects, CancellationToken token)
        {
            for (var synced = false; ; )
            {
                var seen = objects.Changed.Count;
                if (objects.HasSynced && !synced)
                {
                    setSynced(synced = true);
                    foreach (var selector in _followed.Where(s => needs(s)))
                        Changed?.Invoke(selector, null);
                }
                await objects.Changed.WaitAsync(seen, token);
            }
        }
    }

    // A list from the API server's cache would not be paginated. Local pods are included, because the next leader copies this informer's pods.
    private Informer<PodObject, WatchedPod> NewPodInformer() => _pods = new(api, PodObject.Resource, ObjectQuery.All,
        pod => Index(new WatchedPod(PodInfoReader.Read(pod), pod.Spec?.NodeName)), time, log, jitter)
    {
        InitialSnapshot = CopyPods is { } copy ? (add, cancellationToken) => copy((key, pod) => add(key, Index(pod)), cancellationToken) : null,
        OnChanged = (key, pod) =>
        {
            if (pod is null)
                ForgetPod(key);
        },
    };

    private void SetPodsSynced(bool synced)
    {
        _podsSynced = synced;
        if (synced)
            return;
        _pods = null;
        _nodeNames.Clear();
    }

    private Informer<NodeObject, bool> NewNodeInformer() => new(api, NodeObject.Resource, ObjectQuery.All, Index, time, log, jitter)
    {
        OnChanged = (key, exists) =>
        {
            if (!exists)
                ForgetNode(key);
        },
    };

    private Informer<EndpointSliceObject, ImmutableArray<IpAddress>> NewApiServerInformer() =>
        new(api, EndpointSliceObject.Resource, s_apiServers, ApiServerService.AddressesOf, time, log, jitter)
        {
            OnChanged = (slice, addresses) => IndexApiServers(slice, addresses.IsDefault ? [] : addresses),
        };

    private void IndexApiServers(ObjectKey slice, ImmutableArray<IpAddress> addresses)
    {
        _index.SetApiServers(slice.Name, addresses);
        NotifyChange("EndpointSlice", slice.Namespace, slice.Name);
    }

    private void ForgetPod(ObjectKey pod)
    {
        if (_localPods.TryGetValue((pod.Namespace!, pod.Name), out var local))
            _index.SetPod(local);
        else
            _index.RemovePod(pod.Namespace!, pod.Name);
        NotifyChange("Pod", pod.Namespace, pod.Name, "is gone");
    }

    private void ForgetNode(ObjectKey gone)
    {
        _index.RemoveNode(gone.Name);
        NotifyChange("Node", null, gone.Name, "is gone");
    }

    private WatchedPod Index(WatchedPod seen)
    {
        var key = new ObjectKey(seen.Info.Namespace, seen.Info.Name);
        // Reuse the cached object if a relist returns an equal one.
        var pod = _pods?.Objects.GetValueOrDefault(key) is { } cached && cached == seen
            ? cached
            : new WatchedPod(Intern(seen.Info, _previousPod), Intern(seen.Node));
        _previousPod = pod.Info;
        if (pod.Node == node.Value)
        {
            ForgetPod(key);
            return pod;
        }
        _index.SetPod(_localPods.TryGetValue((key.Namespace!, key.Name), out var local) ? Newer(local, pod) : pod.Info);
        NotifyChange("Pod", key.Namespace, key.Name);
        return pod;
    }

    private WatchedPod? FindRemotePod(string ns, string name) =>
        _pods?.Objects.GetValueOrDefault(new ObjectKey(ns, name)) is { } pod && pod.Node != node.Value ? pod : null;

    /// <summary>The newer of two pods with the same name. After a forced deletion, the old sandbox is still here while the new pod runs elsewhere.</summary>
    private static PodInfo Newer(PodInfo local, WatchedPod? other) =>
        other is { Node: not null } && other.Info.Precedence.StartedAt >= local.Precedence.StartedAt ? other.Info : local;

    private string? Intern(string? nodeName) =>
        nodeName is null || _nodeNames.Add(nodeName) || !_nodeNames.TryGetValue(nodeName, out var cached) ? nodeName : cached;

    /// <summary>Reuses the previous pod's equal labels and ports. Replicas are adjacent in a list, and copies would take half the index's memory.</summary>
    private static PodInfo Intern(PodInfo pod, PodInfo? previous) => previous is null || previous.Namespace != pod.Namespace ? pod : pod with
    {
        Namespace = previous.Namespace,
        Labels = pod.Labels.SequenceEqual(previous.Labels) ? previous.Labels : pod.Labels,
        Ports = pod.Ports.SequenceEqual(previous.Ports) ? previous.Ports : pod.Ports,
    };

    /// <summary>Adds a node to an index, with the addresses that rules match for it.</summary>
    public static void IndexNode(PeerIndex index, NodeObject node) =>
        index.SetNode(node.Metadata.Name ?? "", node.Metadata.Labels ?? ImmutableSortedDictionary<string, string>.Empty, node.IpAddresses());

    private bool Index(NodeObject seen)
    {
        IndexNode(_index, seen);
        NotifyChange("Node", null, seen.Metadata.Name ?? "");
        return true;
    }

    private void NotifyChange(string kind, string? ns, string name, string change = "changed")
    {
        foreach (var selector in _index.TakeChanged())
        {
            // Otherwise every pod of the initial list would be reported as a change.
            if (!IsWatching || Members(selector) is not null)
                Changed?.Invoke(selector, $"{kind} {(ns is null ? "" : $"{ns}/")}{name} {change}");
        }
    }
}
