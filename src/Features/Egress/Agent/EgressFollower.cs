using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Egress.Agent;

/// <summary>Keeps the journal's <see cref="EgressState"/> in sync with the cluster's egress objects (EgressAddresses) and this node's pods.</summary>
/// <remarks>
/// The flows are derived from the journal, so the last known state stays in effect without the cluster store or the API, and after a restart. While the cluster
/// has no egress object, this costs nothing. Lives on the event loop.
/// </remarks>
/// <param name="projection">Must be loaded.</param>
public sealed class EgressFollower(
    IEgressSource cluster, PodLabels pods, NodeProjection projection, IEntityHost host, NodeName node, WorkQueues queues, ILogger<EgressFollower> log,
    IUnjournalledSlices? unjournalled = null) : IAgentPart, IAddStep
{
    /// <summary>A new object takes an event in each of three streams: its number, its address and its node.</summary>
    private const int MaxEventsOfOneChange = 3;

    private static readonly WorkQueueOptions s_queueOptions = new("egress-ips") { Applies = "egress IPs" };

    /// <summary>How long the first egress object waits for the labels of the running pods, and an ADD for that object.</summary>
    private static readonly TimeSpan s_labelsTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(50);

    private readonly EnforcedSlice<EgressState, EgressChanged> _journal = new(
        new(host, projection, EgressChanged.Stream(node), (e, source, number) => e with { Source = source, SequenceNr = number }), projection,
        (journalled, enforced) => UnlessEmpty(journalled.ChangeTo(enforced, EnforcedSlice.CatchUpReason)), unjournalled);

    private readonly WorkQueue _queue = queues.Create(s_queueOptions, log);
    private readonly BatchPacer _pacer = new(queues.Time);
    private readonly EgressEvaluator _evaluator = new(pods);

    /// <summary>Pods whose egress path changes as soon as the flows are updated.</summary>
    private readonly Queue<(long Ordering, ImmutableArray<IpAddress> Addresses)> _moved = [];

    /// <summary>Pods that have been warned that their egress object has no effect on them.</summary>
    private readonly HashSet<PodEgress> _warnedPods = [];

    /// <summary>The node's ports at the last pass, and whether labels have changed since. Changes of pods are not delayed by the pacer.</summary>
    private (object? Ports, bool HaveLabelsChanged) _podsSeen;

    /// <summary>The number of the cluster's changes at the last pass.</summary>
    private long _clusterChanges;

    /// <summary>The journal position of the last batch, until its flows are confirmed.</summary>
    private long? _unconfirmedOrdering;

    /// <summary>Since when the first egress object waits for labels; null if none does.</summary>
    private long? _awaitsLabelsSince;

    public bool HasSynced { get; private set; }

    /// <summary>Receives the addresses of pods whose outbound conntrack entries must be deleted.</summary>
    /// <remarks>The host translates a connection only once. If its entry were deleted before the flows change, the next packet would recreate it.</remarks>
    public Action<ImmutableArray<IpAddress>> OnPodsMoved { get; init; } = _ => { };

    /// <summary>Receives each selected pod that has no route out of the cluster, with a message for the user.</summary>
    public Action<PodRef, string> OnNoEgressRoute { get; init; } = (_, _) => { };

    /// <summary>Reports the journal position up to which ports and flows have been reconciled.</summary>
    public void OnReconciled(long ordering)
    {
        while (_moved.TryPeek(out var next) && next.Ordering <= ordering)
            OnPodsMoved(_moved.Dequeue().Addresses);
        if (!(_unconfirmedOrdering <= ordering))
            return;
        _unconfirmedOrdering = null;
        _pacer.OnConfirmed(hasBacklog: false);
        _queue.Add();
    }

    /// <summary>Keeps a pod from starting with this node's address while the cluster's first egress object is not in effect here.</summary>
    public async ValueTask<CniError?> PrepareAsync(CniRequest request, CancellationToken cancellationToken)
    {
        var startedAt = queues.Time.GetTimestamp();
        while (IsFirstObjectPending())
        {
            if (queues.Time.GetElapsedTime(startedAt) > 2 * s_labelsTimeout)
                return CniErrors.TryAgainLater("the cluster's egress IPs are not known yet: fabric status says whether the store answers", request.Correlation);
            await Task.Delay(s_pollInterval, queues.Time, cancellationToken);
        }
        return null;
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        projection.Changed += OnStateChanged;
        try
        {
            await TaskGroup.RunAsync(token =>
                [pods.RunAsync(OnLabelsChanged, token), cluster.Changes.SubscribeAsync(_queue.Add, token), _queue.RunAsync(_ => ReconcileAsync(), token)],
                cancellationToken);
        }
        finally
        {
            projection.Changed -= OnStateChanged;
        }
    }

    private static IEnumerable<EgressChanged> UnlessEmpty(EgressChanged change) => change.IsEmpty ? [] : [change];

    /// <remarks>Without the store, the journal has the last known objects. The journal of a node that runs for the first time says nothing.</remarks>
    private bool IsFirstObjectPending() =>
        _journal.State.IsEmpty && (cluster.Read() is { } objects ? !objects.All.IsEmpty : projection.PreviousRunEnd is null);

    private bool HavePodsChanged => _podsSeen.HaveLabelsChanged || !ReferenceEquals(_podsSeen.Ports, projection.State.Ports);

    private void OnStateChanged()
    {
        if (HavePodsChanged)
            _queue.Add();
    }

    private void OnLabelsChanged()
    {
        _podsSeen.HaveLabelsChanged = true;
        _queue.Add();
    }

    private async ValueTask<WorkResult> ReconcileAsync()
    {
        // A pass costs much the same for one changed object as for all, and the cluster's streams deliver a burst event by event.
        if (!HavePodsChanged && _pacer.Remaining is { Ticks: > 0 } pause)
            return WorkResult.ContinueAfter(pause);
        var (began, isBurst) = (queues.Time.GetTimestamp(), cluster.Changes.Count - _clusterChanges > MaxEventsOfOneChange);
        (_podsSeen, _clusterChanges) = ((projection.State.Ports, false), cluster.Changes.Count);
        // Until the cluster's streams have been read completely, unread objects would look deleted.
        if (cluster.Read() is not { } objects)
            return WorkResult.Done;
        // Skip the work while there is no egress object, because every CNI ADD gets here.
        if (objects.All.IsEmpty && _journal.State.IsEmpty && _journal.JournalFault is null)
        {
            SetNeededPods([]);
            (HasSynced, _awaitsLabelsSince) = (true, null);
            return WorkResult.Done;
        }
        var (before, attached, virtualOnly) = (_journal.State, DefaultNetworkPods(), VirtualNetworkOnlyPods());
        SetNeededPods(objects.All.IsEmpty ? [] : [.. attached, .. virtualOnly]);
        WarnPodsWithoutRoute(virtualOnly, objects.All);
        // Once an egress object is in effect, pods with unknown labels lose their egress traffic. So the first one waits briefly for all labels.
        if (_journal.State.IsEmpty && !objects.All.IsEmpty && !pods.HasLabelsFor(attached))
        {
            var waited = queues.Time.GetElapsedTime(_awaitsLabelsSince ??= began);
            if (waited < s_labelsTimeout)
                return WorkResult.ContinueAfter(s_labelsTimeout - waited);
        }
        await _journal.WriteAsync(state => UnlessEmpty(_evaluator.ComputeChange(state, objects, attached)));
        (HasSynced, _awaitsLabelsSince) = (true, null);
        _evaluator.OnRecorded(objects.All);
        QueueMovedPods(before, _journal.State);
        Pace(queues.Time.GetElapsedTime(began), isBurst, hasWritten: !ReferenceEquals(before, _journal.State));
        return WorkResult.RequeueAfter(_journal.RetryDelay);
    }

    private void Pace(TimeSpan cost, bool isBurst, bool hasWritten)
    {
        if (hasWritten)
            _unconfirmedOrdering = projection.Journal.LastOrdering;
        else if (_unconfirmedOrdering is not null)
            return;
        _pacer.OnSent(cost, wasMerged: isBurst || !hasWritten);
        if (!hasWritten)
            _pacer.OnConfirmed(hasBacklog: false);
    }

    private void SetNeededPods(ImmutableArray<PodRef> needed)
    {
        pods.SetNeededPods(needed);
        _evaluator.Retain(needed);
    }

    /// <summary>The pods on the default network.</summary>
    private ImmutableArray<PodRef> DefaultNetworkPods() =>
    [
        .. projection.State.Ports.Values.Where(p => p.Request is { Virtual: null, UserBridge: null }).Select(p => p.Request!.Pod).OfType<PodRef>().Distinct(),
    ];

    /// <summary>The pods that are only on virtual networks.</summary>
    private ImmutableArray<PodRef> VirtualNetworkOnlyPods() =>
    [
        .. projection.State.Ports.Values.Where(p => p.Request?.Pod is not null).GroupBy(p => p.Request!.Pod!)
            .Where(ports => ports.All(p => p.Request is { Virtual: not null, UserBridge: null })).Select(ports => ports.Key),
    ];

    private void WarnPodsWithoutRoute(ImmutableArray<PodRef> virtualOnly, ImmutableArray<EgressObject> objects)
    {
        _warnedPods.RemoveWhere(t => !virtualOnly.Contains(t.Pod));
        foreach (var pod in virtualOnly.Select(p => _evaluator.Evaluate(p, objects)).OfType<PodEgress>()
            .Where(p => p.Number is not null && _warnedPods.Add(p)))
        {
            OnNoEgressRoute(pod.Pod,
                $"EgressAddress {objects.First(o => o.Path.Number == pod.Number).Path.Name} selects this pod, whose network has no route out of the "
                + "cluster: attach the pod to the default network too, or change the object's selectors");
        }
    }

    private void QueueMovedPods(EgressState before, EgressState now)
    {
        if (ReferenceEquals(before.Pods, now.Pods))
            return;
        var moved = now.Pods.Values.SelectMany(p => p.Flatten()).Where(p => before.FindPod(p.Pod)?.Number != p.Number).Select(p => p.Pod).ToHashSet();
        if (moved.Count > 0)
        {
            _moved.Enqueue((projection.Journal.LastOrdering,
                [.. projection.State.Ports.Values.Where(p => p.Request?.Pod is { } pod && moved.Contains(pod))
                    .SelectMany(p => p.Addresses).Select(a => a.Address)]));
        }
    }
}
