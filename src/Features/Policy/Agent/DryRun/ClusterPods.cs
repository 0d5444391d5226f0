using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>The cluster's current pods and those deleted in the last day, with their addresses and the policies that apply to them.</summary>
internal sealed class ClusterPods
{
    private const int PageSize = 500;

    private readonly WatchedPolicyObjects _watched;
    private readonly Dictionary<(NetworkName? Network, IpAddress Address), OwningPod> _owners = [];
    private readonly Dictionary<string, NetworkName?> _attachments = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Namespace, string Name), PodInfo> _currentPods = [];
    private readonly PeerIndex _peers = new();
    private readonly HashSet<string> _nodes = new(StringComparer.Ordinal);

    private ClusterPods(WatchedPolicyObjects watched)
    {
        _watched = watched;
        foreach (var (name, labels) in watched.Namespaces)
            _peers.SetNamespace(name, labels);
    }

    /// <param name="From">The address may have belonged to another pod before this time.</param>
    internal sealed record OwningPod(PodInfo Pod, DateTimeOffset From, bool IsDeleted)
    {
        public string Name => $"{Pod.Namespace}/{Pod.Name}";
    }

    /// <summary>Reads the existing pods.</summary>
    /// <param name="recorded">The pods that the nodes have recorded.</param>
    /// <param name="clusterCidrs">The address ranges of pods.</param>
    /// <exception cref="KubernetesException">The API does not respond or rejects the request.</exception>
    public static async Task<ClusterPods> ReadAsync(
        IKubernetesApi api, WatchedPolicyObjects watched, IEnumerable<RecordedPod> recorded, ImmutableArray<Cidr> clusterCidrs,
        CancellationToken cancellationToken)
    {
        var pods = new ClusterPods(watched);
        pods._peers.SetClusterCidrs(clusterCidrs);
        await foreach (var attachment in ListAsync(api, AttachmentObject.Resource, true, cancellationToken))
            pods._attachments[$"{ObjectKey.Of(attachment)}"] = attachment.ParseNetwork();
        await foreach (var pod in ListAsync(api, PodObject.Resource, false, cancellationToken))
        {
            var info = PodInfoReader.Read(pod);
            if (!PodInfoReader.IsTerminated(pod))
            {
                pods._currentPods[(info.Namespace, info.Name)] = info;
                if (!info.IsHostNetwork && pod.Spec?.NodeName is { } node)
                    pods._nodes.Add(node);
            }
            pods.Add(new OwningPod(info, pod.Metadata.CreationTimestamp ?? default, false));
        }
        await foreach (var node in ListAsync(api, NodeObject.Resource, false, cancellationToken))
            WatchedPeers.IndexNode(pods._peers, node);
        await foreach (var service in ListAsync(api, ServiceObject.Resource, true, cancellationToken))
            pods._peers.SetService(service.Metadata.Namespace!, service.Metadata.Name!, ServiceReader.Read(service));
        await foreach (var slice in ListAsync(api, EndpointSliceObject.Resource, true, cancellationToken))
            pods._peers.SetEndpoints(slice.Metadata.Namespace!, slice.Metadata.Name!, ServiceReader.Read(slice));
        pods._peers.Follow(PeerSelector.NonPodServices);
        foreach (var gone in recorded.GroupBy(p => (p.Namespace, p.Name)))
            pods.AddRecordedPod([.. gone.OrderByDescending(p => p.Last)]);
        return pods;
    }

    /// <summary>The owner of the address when a connection was last seen; null if no known pod had it.</summary>
    public OwningPod? Find(NetworkName? network, IpAddress address, DateTimeOffset last) =>
        _owners.GetValueOrDefault((network, address)) is { } owner && owner.From <= last ? owner : null;

    /// <summary>Whether a Service has endpoints outside the pod network. Connections to other Services are evaluated against the backend pod.</summary>
    public bool HasExternalEndpoints(ConnectionTuple toService) => _peers.Members(PeerSelector.NonPodServices)
        .Contains(new PolicyPeer(new Cidr(toService.Target, toService.Target.Width), new PortRange(toService.Protocol, toService.Port)));

    /// <summary>Whether the node has pods that policies may select.</summary>
    public bool HasPodsOn(NodeName node) => _nodes.Contains(node.Value);

    /// <summary>The existing pods that one of the scopes selects.</summary>
    public IEnumerable<PodInfo> SelectPods(IReadOnlyCollection<PodScope> scopes) =>
        _currentPods.Values.Where(p => !p.IsHostNetwork && scopes.Any(s => IsInScope(s, p)));

    public bool IsInScope(PodScope scope, PodInfo pod) =>
        scope.Matches(pod.Namespace, NamespaceLabels.Of(pod.Namespace, _watched.Namespaces.GetValueOrDefault(pod.Namespace)), pod.Labels);

    /// <summary>Compiles the policies for the given pods, regardless of their nodes.</summary>
    public PolicyState Compile(IEnumerable<PolicyDefinition> policies, IEnumerable<PodInfo> pods, ImmutableArray<PeerNode> nodes)
    {
        var compiled = new NodePolicies();
        compiled.SetNodes(nodes);
        foreach (var (name, labels) in _watched.Namespaces)
            compiled.SetNamespace(name, labels);
        foreach (var (attachment, network) in _attachments)
            compiled.SetAttachmentNetwork(attachment, network);
        foreach (var policy in policies)
            compiled.Set(policy);
        foreach (var pod in pods)
            compiled.SetPod(pod);
        // Service endpoints are requested only after it is known which Services have endpoints outside the pod network.
        while (compiled.PendingSelectors is { IsEmpty: false } awaited)
        {
            foreach (var selector in awaited)
                compiled.SetMembers(selector, _peers.Members(selector));
        }
        return PolicyState.Empty.Apply(1, compiled.ChangeFrom(PolicyState.Empty, "tested"));
    }

    /// <summary>
    /// Adds a pod from the nodes' records: a deleted one, or a new one whose address the API does not show yet. It gets only those of its addresses that
    /// are still free, because a rule can't distinguish it from the next pod with the same address.
    /// </summary>
    /// <param name="records">The pod's records, newest first. There may be several, because a StatefulSet recreates pods under the same name.</param>
    private void AddRecordedPod(ImmutableArray<RecordedPod> records)
    {
        var last = records[0];
        // The API learns a new pod's address later than its node does, and may still list it for a terminating pod.
        var isNew = _currentPods.GetValueOrDefault((last.Namespace, last.Name)) is { Addresses.IsEmpty: true, IsHostNetwork: false };
        var pod = new PodInfo(last.Namespace, isNew ? last.Name : $"{last.Name} (gone)", last.Labels,
            [.. records.SelectMany(p => p.Addresses).Distinct().Where(a => IsFree(null, a))],
            [.. last.Ports.Select(p => new NamedPort(p.Name, p.Port))])
        {
            Networks = records.SelectMany(p => p.Attachments).GroupBy(a => a.Key, a => a.Value).ToImmutableSortedDictionary(a => a.Key,
                a => a.SelectMany(all => all).Distinct().Where(address => IsFree(NetworkOf(a.Key), address)).ToImmutableArray(),
                StringComparer.Ordinal),
            Precedence = new AddressPrecedence(isNew, !isNew, last.First),
        };
        if (pod.Addresses.IsEmpty && pod.Networks.Values.All(a => a.IsEmpty))
            return;
        if (isNew)
            _currentPods[(pod.Namespace, pod.Name)] = pod;
        Add(new OwningPod(pod, records[^1].First, !isNew));

        bool IsFree(NetworkName? network, IpAddress address) =>
            !_owners.TryGetValue((network, address), out var owner) || isNew && owner.Pod.Precedence.IsTerminating;
    }

    private void Add(OwningPod owner)
    {
        _peers.SetPod(owner.Pod);
        foreach (var address in owner.Pod.Addresses)
            SetOwner(null, address);
        foreach (var (attachment, addresses) in owner.Pod.Networks)
        {
            foreach (var address in addresses)
                SetOwner(NetworkOf(attachment), address);
        }

        void SetOwner(NetworkName? network, IpAddress address)
        {
            if (!_owners.TryGetValue((network, address), out var other) || owner.Pod.Precedence.CompareTo(other.Pod.Precedence) >= 0)
                _owners[(network, address)] = owner;
        }
    }

    private NetworkName? NetworkOf(string attachment) => _attachments.GetValueOrDefault(attachment);

    /// <summary>All objects of a kind.</summary>
    /// <param name="mayBeAbsent">Return no objects if the cluster lacks the kind, or if the agent has the RBAC roles of a release that did not read it.</param>
    private static async IAsyncEnumerable<T> ListAsync<T>(
        IKubernetesApi api, ResourceKind<T> kind, bool mayBeAbsent, [EnumeratorCancellation] CancellationToken cancellationToken)
        where T : class, IApiObject
    {
        await using var objects = api.ListAllAsync(kind, ObjectQuery.All, PageSize, cancellationToken).GetAsyncEnumerator(cancellationToken);
        while (await MoveNextAsync())
            yield return objects.Current;

        async ValueTask<bool> MoveNextAsync()
        {
            try
            {
                return await objects.MoveNextAsync();
            }
            catch (KubernetesException e) when (mayBeAbsent && e.Fault is (ApiFault.NotFound or ApiFault.Forbidden))
            {
                return false;
            }
        }
    }
}
