using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Policy.Agent;

/// <summary>Keeps the journal's <see cref="PolicyState"/> in sync with the cluster's policies for this node's pods.</summary>
/// <remarks>
/// <para>
/// The last known policies stay in effect without the API and after a restart. No policy is compared until all policies, namespaces and pods of the
/// node have been read once, because unread objects would look deleted.
/// </para>
/// <para>Lives on the event loop.</para>
/// </remarks>
public sealed class PolicyFollower : IPolicyView, IAgentPart, IStatusSource
{
    /// <summary>The reason of the Event on a pod that is closed (only its own node can reach it) because its policies are unknown.</summary>
    public const string PodClosedReason = "FabricPoliciesUnknown";

    private const string SyncReason = "the cluster's policies have been read";

    private static readonly WorkQueueOptions s_queueOptions = new("policies") { Applies = "network policies" };

    private readonly KnownPods _knownPods;
    private readonly NodeProjection _projection;
    private readonly ILogger _log;
    private readonly TimeProvider _time;
    private readonly LoggedDrops _loggedDrops;
    private readonly ReceivedPolicies _policies;
    private readonly PolicyObjects _objects;
    private readonly UpgradeGate _gate;
    private readonly PolicyFaultReporter _faults;
    private readonly EnforcedSlice<PolicyState, PoliciesChanged> _journal;
    private readonly PolicyBudgetReporter _overBudget;
    private readonly WatchedPeers _watched;
    private readonly SharedPeers _peers;
    private readonly LocalPolicyPods _localPods;
    private readonly PolicyAdmission _admission;
    private readonly PolicyBatchWriter _writer;
    private readonly WorkQueue _queue;

    /// <summary>The node state at the last update of the list of nodes.</summary>
    private NodeState _lastState = NodeState.Initial;

    /// <param name="projection">Must be loaded.</param>
    /// <param name="peerSource">Asks the leader for the members of peer sets. If null, this agent watches all pods itself.</param>
    /// <param name="jitter">Returns a new number from 0 to 1 on each call.</param>
    internal PolicyFollower(IKubernetesApi api, KnownPods pods, NodeOptions options, NodeProjection projection, IEntityHost host,
        IPeerSource? peerSource, WorkQueues queues, ILoggerFactory loggers, Func<double> jitter, IUnjournalledSlices? unjournalled = null)
    {
        (_knownPods, _projection, _log) = (pods, projection, loggers.CreateLogger<PolicyFollower>());
        var (node, time) = (options.NodeName, _time = queues.Time);
        _queue = queues.Create(s_queueOptions, _log);
        _loggedDrops = options.Policy.LoggedDrops;
        _journal = CreateSlice(host, projection, node, unjournalled);
        _faults = new PolicyFaultReporter(api, node, () => IsLeader(), queues, loggers.CreateLogger<PolicyFaultReporter>());
        _overBudget = new PolicyBudgetReporter(api, node, options.Policy.NamespaceBudget, queues, loggers.CreateLogger<PolicyBudgetReporter>());
        _gate = new UpgradeGate(() => projection.Journal.Level, OnExceptionFormat, time);
        _objects = new PolicyObjects(api, time, loggers.CreateLogger<PolicyObjects>(), jitter, OnChanged, OnChanged, OnChanged);
        _watched = new WatchedPeers(api, node, time, loggers.CreateLogger<WatchedPeers>(), jitter);
        _peers = new SharedPeers(_watched, peerSource, () => IsLeader(), time, loggers.CreateLogger<SharedPeers>(), jitter)
        {
            Changed = OnChanged,
            CachedMembers = set => _journal.State.Sets.GetValueOrDefault(set),
            NodeCount = () => projection.State.Tunnels.Count + 1,
            HasPolicies = () => _objects.Definitions.Any(),
        };
        _policies = new ReceivedPolicies(_peers.Follow, _peers.Members, time, options.Policy.NamespaceBudget);
        _writer = new PolicyBatchWriter(_policies, _journal, projection, time, elapsed => OnApplied?.Invoke(elapsed));
        _localPods = new LocalPolicyPods(time, SetPod, RemovePod)
        {
            OnAddressesAssigned = _writer.OnAddressesAssigned, OnDeletedPodsChanged = OnDeletedPodsChanged,
        };
        _admission = new PolicyAdmission(api, _localPods, _objects, _journal, EnqueueChange, (pod, text) => OnPodClosed?.Invoke(pod, text), time,
            loggers.CreateLogger<PolicyAdmission>());
        pods.Changed += summary =>
        {
            _localPods.OnPodUpdated(summary);
            _queue.Add();
        };
        pods.Deleted += (ns, name) => _localPods.OnPodRemoved(ns, name);
    }

    /// <summary>Receives each pod that is closed because its policies are unknown, with a human-readable message.</summary>
    public Action<PodRef, string>? OnPodClosed { get; init; }

    /// <summary>Whether this node is the leader, which reports on behalf of all agents.</summary>
    public Func<bool> IsLeader { get; init; } = () => false;

    /// <summary>Receives the time from a change to the confirmation of its flows.</summary>
    public Action<TimeSpan>? OnApplied { get; init; }

    internal IPolicyObjectListener? Listener
    {
        init => _objects.Listener = value;
    }

    /// <summary>The members of peer sets, which this agent also serves to other agents.</summary>
    internal SharedPeers Peers => _peers;

    public AuditedPolicies GetAuditedPolicies() => _policies.Audited;

    public PolicyFollowerStatus GetStatus() => new([.. _faults.All, .. _overBudget.All], [.. Conditions()], _peers.IsWatching);

    /// <summary>This node's pods whose labels are known.</summary>
    public IEnumerable<PodInfo> Pods => _localPods.PodsWithLabels;

    /// <inheritdoc cref="PolicyObjects.Namespaces"/>
    public IEnumerable<KeyValuePair<string, ImmutableSortedDictionary<string, string>>> Namespaces => _objects.Namespaces;

    public bool HasSynced => _projection.State.Policies.HasSynced;

    /// <summary>
    /// Completes once the journal has the pod's policies, so that they apply from its first packet. Completes immediately for a known pod that no policy
    /// selects. If the pod's policies can't be determined within about two seconds, it is closed until they are known.
    /// </summary>
    /// <param name="network">That of the interface; null: the default network.</param>
    /// <returns>Why the pod can't be attached now, or null.</returns>
    public async ValueTask<string?> PrepareAsync(PodRef pod, NetworkName? network, CancellationToken cancellationToken)
    {
        _localPods.SyncWithPorts(_projection.State);
        await _admission.AdmitAsync(pod, network, cancellationToken);
        _gate.Recheck();
        if (_writer.HasBacklog)
        {
            var journalled = _writer.WaitForPodAsync(pod, cancellationToken);
            _queue.Retry();
            if (await journalled is { } fault)
                return $"the pod's policy rules can't be journalled: {fault}";
        }
        return await DeniedPeers.WaitAsync(pod, () => _journal.State, _time, cancellationToken);
    }

    /// <summary>Reports the journal position up to which ports and flows are reconciled.</summary>
    public void OnReconciled(long ordering)
    {
        if (_writer.OnReconciled(ordering) && _writer.HasBacklog)
            _queue.Add();
    }

    public AgentStatus AddTo(AgentStatus status) => status.WithConditions(Conditions());

    /// <summary>Follows the cluster's policies until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        _projection.Changed += _queue.Add;
        try
        {
            await TaskGroup.RunAsync(token =>
                [
                    _objects.RunAsync(_queue.Add, token), _peers.RunAsync(token), _faults.RunAsync(token), _overBudget.RunAsync(token),
                    _knownPods.CacheChanged.SubscribeAsync(_queue.Add, token), _admission.FetchUnknownPodsAsync(_knownPods, _queue.Add, token),
                    _gate.RunAsync(token), _queue.RunAsync(ReconcileAsync, token),
                ], cancellationToken);
        }
        finally
        {
            _projection.Changed -= _queue.Add;
        }
    }

    internal static EnforcedSlice<PolicyState, PoliciesChanged> CreateSlice(
        IEntityHost host, NodeProjection projection, NodeName node, IUnjournalledSlices? unjournalled)
    {
        var (stream, stored) = (PoliciesChanged.Stream(node), projection.State.Policies);
        SliceWriter<PolicyState, PoliciesChanged> journal = new(host, projection, stream, (e, source, nr) => e with { Source = source, SequenceNr = nr })
        {
            // If the node has observed later changes than the projection has, a release without policy support ran in between and discarded them.
            State = stored with { HasSynced = stored.HasSynced && stored.SequenceNr >= projection.State.Observed.GetValueOrDefault(stream) },
        };
        return new(journal, projection,
            (journalled, enforced) => PolicyChangeSplitter.Split(journalled.ChangeTo(enforced, EnforcedSlice.CatchUpReason)), unjournalled);
    }

    private async ValueTask<WorkResult> ReconcileAsync(CancellationToken cancellationToken)
    {
        _admission.Recheck();
        _localPods.SyncWithPorts(_projection.State);
        UpdateNodes();
        _overBudget.Update(_journal.State);
        // The first sync also waits for the labels of all local pods: without them, it would look as if no policy selected a pod.
        if (!_admission.HasSynced && _objects.HaveSynced(_journal.State) && AreLocalPodsKnown)
        {
            _admission.MarkSynced();
            _policies.UnfollowJournalledSets();
            _policies.Enqueue(new ChangedObject(SyncReason), _ => _policies.Causes.CommonReason = SyncReason);
            _admission.Recheck();
        }
        return await (_admission.HasSynced ? _writer.WriteAsync() : _writer.WriteBeforeSyncAsync(ChangeBeforeSync));
    }

    private bool AreLocalPodsKnown => _knownPods.All is not null && !_localPods.PodsWithoutLabels.Any();

    private PoliciesChanged ChangeBeforeSync(PolicyState state)
    {
        var change = _admission.ClosedPodsChange(state);
        // Members depend on the labels of this node's pods, and on those of the namespaces if this agent computes them itself.
        var arePeersReliable = AreLocalPodsKnown && (_objects.HaveNamespacesSynced || !_peers.IsWatching);
        if (_objects.Fault is null || !arePeersReliable)
            return change;
        var reason = change.IsEmpty ? "the peers of the last known policies changed" : change.Reason;
        return change with { Reason = reason, Sets = _policies.FollowJournalledSets(state) };
    }

    private IEnumerable<string> Conditions()
    {
        if (_objects.LastingFault is { } lastingFault)
            yield return $"some policies can't be read, so new pods are closed and only their own node reaches them: {lastingFault}";
        else if (!_journal.State.HasSynced)
            yield return "the cluster's policies have not been read yet, so new pods are closed: only their own node reaches them";
        else if (_journal.State.Pods.Values.Where(p => p.AwaitsPolicies).Select(p => p.Key).ToList() is { Count: > 0 } closed)
            yield return $"{closed.Count} pods are closed to traffic until their policies are known: {string.Join(", ", closed.Take(10))}";
        if (_objects.Fault is { } apiFault)
            yield return $"policies can't be updated, so the last known ones stay in effect: {apiFault}";
        if (_journal.JournalFault is { } journalFault)
            yield return $"changes of policies are in effect, but not in the journal yet: {journalFault}";
    }

    private void OnChanged(PolicyRef policy, PolicySummary? summary)
    {
        if (summary is not null)
            _gate.Check(summary.Definition);
        _admission.SetSubject(policy, summary?.Definition.Subject);
        _faults.OnPolicyChanged(policy, summary);
        _overBudget.OnPolicyChanged(policy, summary);
        if (summary is null)
        {
            EnqueueChange(new($"{policy} was deleted", policy), policies => policies.Remove(policy));
            return;
        }
        var definition = summary.Definition with { LogsDrops = LogsDrops(summary.Definition.LogsDrops) };
        EnqueueChange(new($"{policy} changed", policy), policies => policies.Set(definition));
    }

    private void OnExceptionFormat(bool listsExceptions)
    {
        _policies.SetListsExceptions(listsExceptions);
        _queue.Add();
    }

    private bool LogsDrops(bool isAnnotated) => _loggedDrops == LoggedDrops.All || _loggedDrops == LoggedDrops.Annotated && isAnnotated;

    private void OnChanged(string ns, NamespaceSummary? summary)
    {
        if (summary?.Problem is { } problem)
            _log.LogWarning("Namespace {Namespace}, {Problem}", ns, problem);
        var labels = summary?.Labels;
        _peers.SetNamespace(ns, labels);
        _admission.SetNamespace(ns, labels);
        if (labels is null)
            EnqueueChange(new($"Namespace {ns} was deleted", Namespace: ns), policies => policies.RemoveNamespace(ns));
        else
            EnqueueChange(new($"Namespace {ns} changed", Namespace: ns),
                policies => policies.SetNamespace(ns, labels, LogsDrops(summary!.LogsDrops), summary.IsAudited));
    }

    private void OnChanged(string attachment, NetworkName? network) =>
        EnqueueChange(new($"NetworkAttachmentDefinition {attachment} changed"), policies => policies.SetAttachmentNetwork(attachment, network));

    private void OnChanged(PeerSelector selector, string? reason)
    {
        if (_peers.Members(selector) is { } members)
            _policies.Enqueue(selector, members, reason);
        _queue.Add();
    }

    private void SetPod(PodInfo pod)
    {
        _peers.SetLocalPod(pod);
        EnqueueChange(new($"Pod {pod.Namespace}/{pod.Name} changed", Namespace: pod.Namespace, Pod: pod.Name), policies => policies.SetPod(pod));
    }

    private void OnDeletedPodsChanged(string ns, string name)
    {
        _policies.EnqueueDeletedPods(new($"Pod {ns}/{name} changed", Namespace: ns, Pod: name), _localPods.DeletedPods);
        _queue.Add();
    }

    private void RemovePod(string ns, string name)
    {
        _admission.RemovePod(ns, name);
        _peers.RemoveLocalPod(ns, name);
        EnqueueChange(new($"Pod {ns}/{name} is gone", Namespace: ns, Pod: name), policies => policies.RemovePod(ns, name));
    }

    /// <summary>Reads the nodes from the tunnels, because every other node has one.</summary>
    private void UpdateNodes()
    {
        var (before, now) = (_lastState, _projection.State);
        _lastState = now;
        if (PeerNodes.DescribeChange(before, now) is not { } reason)
            return;
        var (nodes, podNetwork) = (PeerNodes.Of(now), InClusterAddresses.PodNetworkOf(now));
        EnqueueChange(new(reason), policies => policies.SetNodes(nodes, podNetwork));
    }

    /// <summary>Queues a change that may affect the policies on this node.</summary>
    private void EnqueueChange(ChangedObject cause, Action<NodePolicies> change)
    {
        _policies.Enqueue(cause, change);
        _queue.Add();
    }
}
