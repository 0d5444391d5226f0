using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Kubernetes;
using Fabric.Entities;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>This node's pods as policies see them: labels and ports from the API, addresses as the node assigned them.</summary>
/// <remarks>
/// A pod stays known as long as the API or the node has it. A container may outlive its Pod, and a Pod its container: finalizers keep the object, which
/// still lists an address that has since been reassigned. The API learns a new pod's address too late for its first packets. Lives on the event loop.
/// </remarks>
/// <param name="set">Called with each pod that is new or has changed.</param>
/// <param name="remove">Called with the namespace and name of each removed pod.</param>
internal sealed class LocalPolicyPods(TimeProvider time, Action<PodInfo> set, Action<string, string> remove)
{
    /// <summary>The maximum time from the request for a pod's labels to the creation of its port.</summary>
    private static readonly TimeSpan AttachTimeout = Port.AttachTimeout + TimeSpan.FromMinutes(1);

    private readonly Dictionary<(string Namespace, string Name), TrackedPod> _pods = [];
    private readonly Dictionary<(string Namespace, string Name), ImmutableArray<string>> _deleted = [];
    private ImmutableSortedDictionary<AttachmentId, PortState>? _ports;
    private ImmutableArray<Cidr> _blocks = [], _routed = [];

    private sealed record SandboxAddress(PodRef Pod, IpAddress Address);

    private sealed record TrackedPod
    {
        /// <summary>Null while the labels are not known.</summary>
        public PodSummary? Summary { get; init; }

        /// <summary>Whether the labels are a placeholder and must still be requested.</summary>
        public bool IsPlaceholder { get; init; }

        /// <summary>Whether the pod is in the API watch.</summary>
        public bool IsWatched { get; init; }

        public bool IsAttached { get; init; }

        /// <summary>The addresses on the default network. After a forced deletion, they may belong to the sandboxes of two Pods with the same name.</summary>
        public ImmutableArray<SandboxAddress> Addresses { get; init; } = [];

        /// <summary>The Pods that its ports were made for.</summary>
        public ImmutableArray<PodRef> Sandboxes { get; init; } = [];

        /// <summary>When the pod's labels were last requested, as a monotonic timestamp.</summary>
        public long? RequestedAt { get; init; }

        /// <summary>Derived from the other properties; null while the labels are not known.</summary>
        public PodInfo? Info { get; init; }
    }

    /// <summary>Receives the addresses that a pod's ports have just got.</summary>
    public Action<IEnumerable<IpAddress>>? OnAddressesAssigned { get; init; }

    /// <summary>Pods with a port here whose labels are not known.</summary>
    public IEnumerable<PodRef> PodsWithoutLabels =>
        _pods.Where(p => p.Value is { IsAttached: true } entry && (entry.Summary is null || entry.IsPlaceholder))
            .Select(p => new PodRef(p.Key.Namespace, p.Key.Name, ""));

    /// <summary>The pods whose labels are known.</summary>
    public IEnumerable<PodInfo> PodsWithLabels => _pods.Values.Select(entry => entry.Info).OfType<PodInfo>();

    /// <summary>The uids of the Pods that have ports here, and that the API has replaced with others of the same name, or does not have.</summary>
    public ImmutableArray<string> DeletedPods => [.. _deleted.Values.SelectMany(uids => uids).Order(StringComparer.Ordinal)];

    /// <summary>Receives the namespace and name of each pod that changes <see cref="DeletedPods"/>.</summary>
    public Action<string, string>? OnDeletedPodsChanged { get; init; }

    /// <summary>Whether this node has an interface of exactly this pod.</summary>
    public bool IsAttached(PodRef pod) =>
        _ports?.Values.Any(p => p.Request?.Pod is { } owner && owner == pod && p.Stage is not (PortStage.Unplumbing or PortStage.Releasing)) == true;

    /// <summary>Whether the labels of exactly this pod are known.</summary>
    public bool HasLabels(PodRef pod) =>
        _pods.GetValueOrDefault((pod.Namespace, pod.Name)) is { IsPlaceholder: false, Summary: { } summary } && summary.IsFor(pod);

    /// <summary>The watch has delivered a pod.</summary>
    public void OnPodUpdated(PodSummary summary) =>
        Update((summary.Namespace, summary.Name), entry => entry with { Summary = summary, IsPlaceholder = false, IsWatched = !summary.HasEnded });

    /// <summary>Raised when a Pod has left the watch while its sandbox still runs. It is then among the <see cref="PodsWithoutLabels"/>.</summary>
    public ChangeSignal Orphaned { get; } = new();

    /// <summary>The pod has left the watch. That may be stale, so its labels stay in effect until a request has confirmed the deletion.</summary>
    public void OnPodRemoved(string ns, string name)
    {
        if (_pods.GetValueOrDefault((ns, name)) is not { } removed)
            return;
        var isOrphaned = removed.IsAttached && removed.Sandboxes.All(NeedsPodObject);
        Update((ns, name), entry => entry with { IsWatched = false, IsPlaceholder = entry.IsPlaceholder || isOrphaned });
        if (isOrphaned)
            Orphaned.Raise();
    }

    /// <summary>Records a pod that was requested because it is about to be attached.</summary>
    /// <param name="summary">Null if the API did not provide the pod.</param>
    /// <param name="isPlaceholder">Whether the summary is only a placeholder.</param>
    public void AddPending(PodRef pod, PodSummary? summary, bool isPlaceholder = false) =>
        Update((pod.Namespace, pod.Name), entry => entry with { Summary = summary, IsPlaceholder = isPlaceholder, RequestedAt = time.GetTimestamp() });

    /// <summary>Records the labels of an attached pod. Since the request, it may have been detached or delivered by the watch.</summary>
    public void SetLabels(PodRef pod, PodSummary summary)
    {
        if (PodsWithoutLabels.Any(p => p.Namespace == pod.Namespace && p.Name == pod.Name))
            Update((pod.Namespace, pod.Name), entry => entry with { Summary = summary, IsPlaceholder = false });
    }

    /// <summary>Forgets pods that were to be attached and never were.</summary>
    public void RemoveNeverAttached()
    {
        foreach (var key in _pods.Where(p => p.Value is { IsWatched: false, IsAttached: false }).Select(p => p.Key).ToList())
            Update(key, entry => entry);
    }

    /// <summary>Syncs with the node's ports. Costs nothing if they are unchanged.</summary>
    public void SyncWithPorts(NodeState state)
    {
        var routed = state.Bridge.Configured?.RoutedCidrs ?? [];
        if (_blocks != state.PodCidrs || _routed != routed)
        {
            (_blocks, _routed) = (state.PodCidrs, routed);
            foreach (var key in _pods.Keys.ToList())
                Update(key, entry => entry);
        }
        if (ReferenceEquals(state.Ports, _ports))
            return;
        var changed = PodsWithChangedPorts(_ports ?? state.Ports.Clear(), state.Ports);
        _ports = state.Ports;
        var attached = _ports.Values.Where(p => KeyOf(p) is { } key && changed.Contains(key)).ToLookup(p => KeyOf(p)!.Value);
        foreach (var pod in attached)
        {
            // An IPAM plugin may give an address to the next pod while this one's port is still being removed.
            ImmutableArray<SandboxAddress> addresses =
            [
                .. pod.Where(p => p is { Stage: not (PortStage.Unplumbing or PortStage.Releasing), Request: { Virtual: null, UserBridge: null } })
                    .SelectMany(p => p.Addresses, (p, a) => new SandboxAddress(p.Request!.Pod!, a.Address)),
            ];
            ImmutableArray<PodRef> sandboxes = [.. pod.Select(p => p.Request!.Pod!).Distinct()];
            var existing = _pods.GetValueOrDefault(pod.Key);
            if (existing is not { IsAttached: true } || !existing.Addresses.SequenceEqual(addresses) || !existing.Sandboxes.SequenceEqual(sandboxes))
                Update(pod.Key, entry => entry with { IsAttached = true, Addresses = addresses, Sandboxes = sandboxes });
        }
        var detached = _pods.Where(p => p.Value.IsAttached ? changed.Contains(p.Key) && !attached.Contains(p.Key) : !p.Value.IsWatched);
        foreach (var key in detached.Select(p => p.Key).ToList())
            Update(key, entry => entry with { IsAttached = false, Addresses = [], Sandboxes = [], RequestedAt = entry.IsAttached ? null : entry.RequestedAt });
    }

    private static (string Namespace, string Name)? KeyOf(PortState port) => port.Request?.Pod is { } pod ? (pod.Namespace, pod.Name) : null;

    /// <summary>Each event of an ADD changes one port. The other pods must not be examined again for each.</summary>
    private static HashSet<(string Namespace, string Name)> PodsWithChangedPorts(
        ImmutableSortedDictionary<AttachmentId, PortState> before, ImmutableSortedDictionary<AttachmentId, PortState> after)
    {
        return [.. Differing(before, after).Concat(Differing(after, before)).Select(KeyOf).OfType<(string, string)>()];

        static IEnumerable<PortState> Differing(
            ImmutableSortedDictionary<AttachmentId, PortState> ports, ImmutableSortedDictionary<AttachmentId, PortState> others) =>
            ports.Where(port => !ReferenceEquals(port.Value, others.GetValueOrDefault(port.Key))).Select(port => port.Value);
    }

    private void Update((string Namespace, string Name) key, Func<TrackedPod, TrackedPod> change)
    {
        var before = _pods.GetValueOrDefault(key);
        var after = change(before ?? new TrackedPod());
        TrackDeleted(key, after);
        if (after is { IsWatched: false, IsAttached: false } && (after.RequestedAt is not { } requestedAt || time.GetElapsedTime(requestedAt) > AttachTimeout))
        {
            if (_pods.Remove(key))
                remove(key.Namespace, key.Name);
            return;
        }
        _pods[key] = after = after with { Info = BuildPodInfo(after) };
        if (after.Info is not { } info || info.Equals(before?.Info))
            return;
        set(info);
        if (info.Precedence.IsAttached)
            OnAddressesAssigned?.Invoke(before?.Info is { Precedence.IsAttached: true } earlier ? info.Addresses.Except(earlier.Addresses) : info.Addresses);
    }

    private void TrackDeleted((string Namespace, string Name) key, TrackedPod entry)
    {
        var before = _deleted.GetValueOrDefault(key, []);
        // While the Pod is unknown, a sandbox that was deleted stays so.
        ImmutableArray<string> uids = [.. entry.Sandboxes.Where(pod => IsDeleted(pod, entry) ?? before.Contains(pod.Uid)).Select(pod => pod.Uid)];
        if (uids.SequenceEqual(before))
            return;
        _deleted.Remove(key);
        if (!uids.IsEmpty)
            _deleted[key] = uids;
        OnDeletedPodsChanged?.Invoke(key.Namespace, key.Name);
    }

    /// <returns>Null while it is not known which Pod has the name.</returns>
    private static bool? IsDeleted(PodRef sandbox, TrackedPod entry) => entry switch
    {
        { Summary: null } => null,
        { IsPlaceholder: true } => entry.Summary.IsFor(sandbox) ? false : null,
        // The API has no such Pod.
        { Summary.Uid: "" } => NeedsPodObject(sandbox),
        _ => !entry.Summary.IsFor(sandbox),
    };

    /// <summary>Only the API's uids are UUIDs. A static pod runs without a Pod object.</summary>
    private static bool NeedsPodObject(PodRef sandbox) => Guid.TryParseExact(sandbox.Uid, "D", out _);

    /// <summary>The pod from the API, with the addresses of its ports.</summary>
    /// <remarks>Without a port, it keeps only those of the API's addresses that this node does not assign: another pod may have the others by now.</remarks>
    private PodInfo? BuildPodInfo(TrackedPod entry)
    {
        if (entry.Summary is not { PolicyInfo: { } info } summary)
            return null;
        ImmutableArray<IpAddress> addresses = [.. entry.Addresses.Where(a => summary.Uid.Length == 0 || summary.IsFor(a.Pod)).Select(a => a.Address)];
        return info with
        {
            Addresses = addresses.IsEmpty ? info.Addresses.RemoveAll(a => _blocks.Concat(_routed).Any(b => b.Contains(a))) : addresses,
            Networks = entry.IsAttached ? info.Networks : info.Networks.Clear(),
            Precedence = info.Precedence with { IsAttached = !addresses.IsEmpty },
        };
    }
}
