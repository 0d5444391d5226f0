using System.Collections.Immutable;
using Fabric.Agent.Kubernetes;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>This node's pods by address, including those that were deleted in the last minutes. Lives on the event loop.</summary>
/// <param name="knownPods">Provides the pods' labels; null without Kubernetes.</param>
public sealed class PodDirectory(NodeName node, IKnownPods? knownPods, TimeProvider time)
{
    /// <summary>How long a deleted pod is kept: long enough for every node to look up its name for its last connection event.</summary>
    private static readonly TimeSpan s_retention = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan s_refreshInterval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<(NetworkName?, IpAddress), Entry> _entries = [];
    private readonly List<(PodAddressOwner Name, long SeenAt)> _replaced = [];
    private NodeState _state = NodeState.Initial;
    private ImmutableDictionary<(NetworkName?, IpAddress), TrafficEnd> _pods = ImmutableDictionary<(NetworkName?, IpAddress), TrafficEnd>.Empty;
    private long _refreshedAt;

    /// <summary>Call this on every state change, so that no short-lived pod is missed.</summary>
    public void Update(NodeState state)
    {
        if (ReferenceEquals(state.Ports, _state.Ports))
            return;
        _state = state;
        // Once a second is enough for running pods. An ADD must not scan all pods of the node on each of its events.
        if (_state.Ports.Values.Any(port => port.Stage == PortStage.Unplumbing) || time.GetElapsedTime(_refreshedAt) >= s_refreshInterval)
            Refresh();
    }

    /// <returns>A snapshot for any thread. The key's network is null for the default one.</returns>
    public ImmutableDictionary<(NetworkName? Network, IpAddress Address), TrafficEnd> Read()
    {
        Refresh();
        return _pods;
    }

    /// <summary>The current owners of the given addresses, followed by the previous owners, newest first.</summary>
    public IEnumerable<PodAddressOwner> HistoryOf(IReadOnlySet<IpAddress> addresses) =>
        from pod in Read().Select(p => (Name: new PodAddressOwner(p.Key.Network, p.Value), _entries[p.Key].SeenAt)).Concat(Enumerable.Reverse(_replaced))
        where addresses.Contains(pod.Name.Pod.Address)
        select pod.Name with { GoneFor = pod.SeenAt == _refreshedAt ? null : time.GetElapsedTime(pod.SeenAt, _refreshedAt) };

    private void Refresh()
    {
        _refreshedAt = time.GetTimestamp();
        // A port that is being removed may have had the address before.
        var owners =
            from port in _state.Ports.Values
            where port.Request is { Pod: not null, UserBridge: null }
            orderby port.IsDesired descending
            from address in port.Addresses
            select (Key: (port.Request!.Virtual?.Network, address.Address), Port: port);
        foreach (var (key, port) in owners.DistinctBy(owner => owner.Key))
            Put(key, port);
        _replaced.RemoveAll(pod => time.GetElapsedTime(pod.SeenAt, _refreshedAt) > s_retention);
        foreach (var (key, _) in _entries.Where(e => time.GetElapsedTime(e.Value.SeenAt, _refreshedAt) > s_retention).ToList())
        {
            _entries.Remove(key);
            _pods = _pods.Remove(key);
        }
    }

    private void Put((NetworkName? Network, IpAddress Address) key, PortState port)
    {
        var pod = port.Request!.Pod!;
        var summary = knownPods?.Find(pod.Namespace, pod.Name) is { } found && found.IsFor(pod) ? found : null;
        var labels = summary?.PolicyInfo?.Labels;
        // The Pod may be deleted from the API before its port is removed. Keep its labels in that case.
        if (_entries.TryGetValue(key, out var old) && old.Pod == pod && (labels is null || ReferenceEquals(labels, old.Labels)))
        {
            _entries[key] = old with { SeenAt = _refreshedAt };
            return;
        }
        if (old.Pod is not null && old.Pod != pod)
            _replaced.Add((new PodAddressOwner(key.Network, _pods[key]), old.SeenAt));
        _entries[key] = new Entry(pod, labels, _refreshedAt);
        _pods = _pods.SetItem(key, new TrafficEnd(key.Address, TrafficEndKind.Pod, node)
        {
            Namespace = pod.Namespace,
            Pod = pod.Name,
            Workload = labels is null ? pod.Name : Workloads.NameOf(pod.Name, labels),
            Labels = labels is null ? null : Workloads.SelectorOf(labels),
            Created = summary?.CreatedAt ?? _state.PodCreationOf(port),
        });
    }

    private readonly record struct Entry(PodRef Pod, ImmutableSortedDictionary<string, string>? Labels, long SeenAt);
}
