using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Datapath;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;

namespace Fabric.Egress.Agent;

/// <summary>Keeps the journal's <see cref="EgressState"/> equal to what the cluster's egress objects mean for this node's pods.</summary>
/// <remarks>
/// The flows follow from the journal, so what was true last holds without the store, without the API and after a restart. While the cluster has no egress
/// object, this costs nothing. Lives on the event loop.
/// </remarks>
/// <param name="fold">Loaded.</param>
public sealed class EgressFollower(
    IEgressSource cluster, PodLabels pods, NodeFold fold, IEntityHost host, NodeName node, TimeProvider time, AgentLog log) : IAgentPart
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly SliceWriter<EgressState, EgressChanged> _journal =
        new(host, fold, EgressChanged.Stream(node), (e, source, number) => e with { Source = source, SequenceNr = number });

    private readonly AsyncSignal _wake = new();

    /// <summary>Pods that leave the cluster another way, once the flows say so.</summary>
    private readonly Queue<(long Ordering, ImmutableArray<IpAddress> Addresses)> _moved = [];

    /// <summary>Pods that have been told that an object can do nothing for them.</summary>
    private readonly HashSet<PodEgress> _told = [];

    private string? _fault;

    /// <summary>Receives the addresses of pods whose connections the host is to forget.</summary>
    /// <remarks>The host translates a connection once. Before the flows lead its packets another way, they would only make it anew as it was.</remarks>
    public Action<ImmutableArray<IpAddress>> Moved { get; init; } = _ => { };

    /// <summary>Receives each pod that an object selects and that has no way out of the cluster, with a sentence for people.</summary>
    public Action<PodRef, string> Confined { get; init; } = (_, _) => { };

    /// <summary>Tells how far ports and flows follow the journal.</summary>
    public void Reconciled(long ordering)
    {
        while (_moved.TryPeek(out var next) && next.Ordering <= ordering)
            Moved(_moved.Dequeue().Addresses);
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        fold.Changed += _wake.Set;
        try
        {
            await TaskGroup.RunAsync(
                term => [pods.RunAsync(_wake.Set, term), cluster.Changes.SubscribeAsync(_wake.Set, term), KeepAsync(term)], cancellationToken);
        }
        finally
        {
            fold.Changed -= _wake.Set;
        }
    }

    private async Task KeepAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await _wake.WaitAsync(cancellationToken);
            // Until the cluster's streams have been read to their ends, what is missing would look like what is gone.
            if (cluster.Read() is not { } objects)
                continue;
            // Each event of the node comes here, those of an ADD too. An append of unknown outcome is settled first.
            if (objects.All.IsEmpty && _journal.State.IsEmpty && _fault is null)
            {
                pods.Need([]);
                continue;
            }
            var (before, attached, confined) = (_journal.State, Attached(), ConfinedPods());
            pods.Need(objects.All.IsEmpty ? [] : [.. attached, .. confined]);
            Tell(confined, objects.All);
            // With the first object, a pod of which nothing is known would be cut off. All have left under this node's address so far, and go on so for a
            // moment.
            if (_journal.State.IsEmpty && !objects.All.IsEmpty && !pods.Know(attached))
                continue;
            var fault = await _journal.WriteAsync(state => EgressChange.From(state, objects, attached, pods) is { IsEmpty: false } change ? [change] : []);
            if (fault is not null && _fault is null)
                log.Warn($"the egress IPs of this node's pods can't be journalled, so the previous ones stay in effect: {fault}");
            _fault = fault;
            Note(before, _journal.State);
            if (fault is null)
                continue;
            await Task.Delay(RetryAfter, time, cancellationToken);
            _wake.Set();
        }
    }

    /// <summary>The pods on the default network.</summary>
    private ImmutableArray<PodRef> Attached() =>
    [
        .. fold.State.Ports.Values.Where(p => p.Request is { Virtual: null, UserBridge: null }).Select(p => p.Request!.Pod).OfType<PodRef>().Distinct(),
    ];

    /// <summary>The pods that are on virtual networks alone.</summary>
    private ImmutableArray<PodRef> ConfinedPods() =>
    [
        .. fold.State.Ports.Values.Where(p => p.Request?.Pod is not null).GroupBy(p => p.Request!.Pod!)
            .Where(ports => ports.All(p => p.Request is { Virtual: not null, UserBridge: null })).Select(ports => ports.Key),
    ];

    private void Tell(ImmutableArray<PodRef> confined, ImmutableArray<EgressObject> objects)
    {
        _told.RemoveWhere(t => !confined.Contains(t.Pod));
        foreach (var pod in confined.Select(p => EgressChange.Judge(p, objects, pods)).OfType<PodEgress>().Where(p => p.Number is not null && _told.Add(p)))
        {
            Confined(pod.Pod, $"EgressAddress {objects.First(o => o.Way.Number == pod.Number).Way.Name} selects this pod, whose network has no route out of the "
                + "cluster: attach the pod to the default network too, or change the object's selectors");
        }
    }

    private void Note(EgressState before, EgressState now)
    {
        if (ReferenceEquals(before.Pods, now.Pods))
            return;
        var moved = now.Pods.Where(p => before.Pods.GetValueOrDefault(p.Key)?.Number != p.Value.Number).Select(p => p.Value.Pod).ToHashSet();
        if (moved.Count > 0)
        {
            _moved.Enqueue((fold.Journal.LastOrdering,
                [.. fold.State.Ports.Values.Where(p => p.Request?.Pod is { } pod && moved.Contains(pod)).SelectMany(p => p.Addresses).Select(a => a.Address)]));
        }
    }
}
