using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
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
    IEgressSource cluster, PodLabels pods, NodeProjection projection, IEntityHost host, NodeName node, TimeProvider time, ILogger<EgressFollower> log)
    : IAgentPart
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly SliceWriter<EgressState, EgressChanged> _journal =
        new(host, projection, EgressChanged.Stream(node), (e, source, number) => e with { Source = source, SequenceNr = number });

    private readonly AsyncSignal _wake = new();

    /// <summary>Pods whose egress path changes as soon as the flows are updated.</summary>
    private readonly Queue<(long Ordering, ImmutableArray<IpAddress> Addresses)> _moved = [];

    /// <summary>Pods that have been warned that their egress object has no effect on them.</summary>
    private readonly HashSet<PodEgress> _warnedPods = [];

    private string? _fault;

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
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        projection.Changed += _wake.Set;
        try
        {
            await TaskGroup.RunAsync(
                token => [pods.RunAsync(_wake.Set, token), cluster.Changes.SubscribeAsync(_wake.Set, token), ReconcileAsync(token)], cancellationToken);
        }
        finally
        {
            projection.Changed -= _wake.Set;
        }
    }

    private async Task ReconcileAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await _wake.WaitAsync(cancellationToken);
            // Until the cluster's streams have been read completely, unread objects would look deleted.
            if (cluster.Read() is not { } objects)
                continue;
            // Skip the work while there is no egress object, because every node event gets here, including those of a CNI ADD.
            // Don't skip it after a failed write, which may still have reached the journal.
            if (objects.All.IsEmpty && _journal.State.IsEmpty && _fault is null)
            {
                pods.SetNeededPods([]);
                continue;
            }
            var (before, attached, virtualOnly) = (_journal.State, DefaultNetworkPods(), VirtualNetworkOnlyPods());
            pods.SetNeededPods(objects.All.IsEmpty ? [] : [.. attached, .. virtualOnly]);
            WarnPodsWithoutRoute(virtualOnly, objects.All);
            // Once an egress object is journalled, pods with unknown labels lose their egress traffic. So delay the first one until all labels are known.
            // Meanwhile the pods keep using this node's address.
            if (_journal.State.IsEmpty && !objects.All.IsEmpty && !pods.HasLabelsFor(attached))
                continue;
            var fault = await _journal.WriteAsync(
                state => EgressEvaluator.ComputeChange(state, objects, attached, pods) is { IsEmpty: false } change ? [change] : []);
            if (fault is not null && _fault is null)
                log.LogWarning("the egress IPs of this node's pods can't be journalled, so the previous ones stay in effect: {Reason}", fault);
            _fault = fault;
            QueueMovedPods(before, _journal.State);
            if (fault is null)
                continue;
            await Task.Delay(RetryAfter, time, cancellationToken);
            _wake.Set();
        }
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
        foreach (var pod in virtualOnly.Select(p => EgressEvaluator.Evaluate(p, objects, pods)).OfType<PodEgress>()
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
