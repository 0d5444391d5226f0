using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Runs the cluster's singletons on one node at a time: whoever holds the <c>singleton</c> lease.</summary>
/// <remarks>
/// <para>
/// The lease only keeps nodes from working against each other; compare-and-set keeps the streams correct. A holder that is late to learn of its loss
/// can still append a valid decision. If the next holder has written meanwhile, the append conflicts. Therefore another agent need not wait until the
/// lease has run out, if the others do not reach its holder either.
/// </para>
/// <para>The host steps down at once when another node has the lease, and when it can't be sure of the lease any more. Used on one loop.</para>
/// </remarks>
/// <param name="self">This node, with the incarnation that its lease has.</param>
/// <param name="actors">Gives this agent's entities; the singletons' actors start beside them with each term, and stop with it.</param>
/// <param name="report">Receives a sentence about each change of the role and each failure.</param>
/// <param name="controllers">Create the features' controllers for one term, in the order in which they run.</param>
/// <param name="nodeObjects">Creates what follows the Node objects for one term; null outside Kubernetes.</param>
/// <param name="placement">Who is fit to run them; null if nobody says.</param>
/// <param name="heard">Whose agents are heard of; null if none are.</param>
public sealed class SingletonHost(IClusterStore store, ClusterSettings settings, SingletonLeaseRecord self, Func<EntityHost> actors,
    TimeProvider time, Action<string> report, IEnumerable<SingletonControllerFactory> controllers, Func<INodeObjects>? nodeObjects = null,
    SingletonPlacement? placement = null, ReachableAgents? heard = null)
{
    /// <summary>How often a client reads the lease. If thousands watched it, the store would send each renewal to all of them.</summary>
    private static readonly TimeSpan ClientReadsEvery = TimeSpan.FromMinutes(10);

    private bool? _wasFit;
    private string? _storeFault;

    public SingletonStatus Status { get; private set; } = new(false, time.GetUtcNow(), []);

    /// <summary>
    /// Called with why the holder can't write to the store, whichever node that is, and with null when it can again. The lease carries it, which a
    /// store may take although it refuses events.
    /// </summary>
    public Action<string?> StoreFaulted { get; init; } = _ => { };

    /// <summary>How long a holder that is not fit may leave its lease as it is. It renews it after three fifths of that.</summary>
    private TimeSpan SilenceAllowed => settings.LeaseDuration / 3;

    /// <summary>Competes for the role and carries it out, until cancelled; then hands it over at once.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            HeldLease held;
            try
            {
                held = await AcquireAsync(cancellationToken);
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }
            Become(isHolder: true, "the cluster's singletons run here now");
            try
            {
                await ServeAsync(held, cancellationToken);
            }
            finally
            {
                Become(isHolder: false, "the cluster's singletons no longer run here");
                await ReleaseAsync(held);
            }
            // This gives another node the chance to take over, whatever ended the term.
            await Quiet.Delay(settings.LeaseDuration / 3, time, cancellationToken);
        }
    }

    private async Task<HeldLease> AcquireAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            if (await CompeteAsync(cancellationToken) is { } held)
                return held;
            await placement!.Changed.UntilAsync(() => !placement.IsClient, ClientReadsEvery, time, cancellationToken);
        }
    }

    /// <returns>Null if this agent is a client, and the leader has nothing to report.</returns>
    private async Task<HeldLease?> CompeteAsync(CancellationToken cancellationToken)
    {
        var held = new HeldLease(store, SingletonLeaseRecord.LeaseName, settings.LeaseDuration, time,
            lease => SingletonLeaseRecord.TryDecode(lease.Value.Span) is { } holder && holder with { StoreFault = null, IsListening = false } == self);
        var watcher = new LeaseWatcher(store, SingletonLeaseRecord.LeaseName, time, report);
        using var watching = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var watch = watcher.RunAsync(watching.Token);
        var placed = placement?.Changed.ForwardAsync(watcher.Changed, watching.Token) ?? Task.CompletedTask;
        long? freeSince = null;
        try
        {
            while (true)
            {
                var seen = watcher.Changed.Count;
                if (Hear(watcher.Observer) is { IsListening: true, StoreFault: null } && placement is { IsClient: true })
                    return null;
                TimeSpan? wait = watcher.Observer.IsReady ? Turn(watcher.Observer, held, ref freeSince) : null;
                if (wait <= TimeSpan.Zero)
                {
                    _wasFit = placement?.IsFit(self.Node);
                    if (await held.PutAsync(Record().Encode(), cancellationToken) is HoldOutcome.Held)
                        return held;
                    wait = TimeSpan.FromSeconds(1);
                }
                await watcher.WaitAsync(seen, wait, cancellationToken);
            }
        }
        finally
        {
            watching.Cancel();
            await watch;
            await placed;
        }
    }

    /// <summary>Whether this node takes the lease. The version that it has now is what the write expects.</summary>
    /// <param name="freeSince">Since when nobody has had it.</param>
    /// <returns>How long until its turn if nothing changes.</returns>
    private TimeSpan Turn(LeaseObserver observer, HeldLease held, ref long? freeSince)
    {
        var observed = observer.Look().FirstOrDefault(o => o.Lease.Name == SingletonLeaseRecord.LeaseName);
        held.Expect(observed?.Lease.Version ?? 0);
        var holder = observed is null ? null : SingletonLeaseRecord.TryDecode(observed.Lease.Value.Span);
        // An earlier incarnation of this node is gone: the node's own lease has displaced it.
        if (holder?.Uid == self.Uid && holder.Incarnation <= self.Incarnation)
            return TimeSpan.Zero;
        if (observed is null or { Liveness: LeaseLiveness.Expired })
        {
            freeSince ??= time.GetTimestamp();
            // The first choice, then the other members, and last the clients.
            var turn = placement is { IsClient: true } ? 3 : placement?.IsFirst(self.Node) is false ? 1 : 0;
            return settings.LeaseDuration * turn - time.GetElapsedTime(freeSince.Value);
        }
        freeSince = null;
        // A holder that only the agents do not reach goes on renewing it.
        return holder is not null && placement?.IsFirst(self.Node) is true && placement.IsFit(holder.Node) is false
            ? SilenceAllowed - observed.Silence
            : observed.Lease.Duration - observed.Silence;
    }

    private SingletonLeaseRecord Record()
    {
        var record = self with { StoreFault = _storeFault, IsListening = heard is { IsListening: true } };
        heard?.Follow(record.IsListening);
        return record;
    }

    /// <returns>The holder; null if there is none.</returns>
    private SingletonLeaseRecord? Hear(LeaseObserver observer)
    {
        var holder = observer.Look().Where(o => o.Liveness != LeaseLiveness.Expired)
            .Select(o => SingletonLeaseRecord.TryDecode(o.Lease.Value.Span)).FirstOrDefault();
        // Between two holders the last one's word holds: the next one mostly says the same.
        if (holder is not null)
            heard?.Follow(holder.IsListening);
        Fault(holder?.StoreFault is { } fault ? $"node {holder.Node}, which writes for the cluster, can't: {fault}" : null);
        return holder;
    }

    private async Task ServeAsync(HeldLease held, CancellationToken cancellationToken)
    {
        using var term = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var watcher = new LeaseWatcher(store, NodeLeaseRecord.Prefix, time, report);
        await using var entities = new ClusterEntities(actors(), ClusterEntities.Singletons, store, settings.Cluster, settings.Streams,
            new NodeRef(self.Node, self.Uid), self.Incarnation, () => held.IsSurelyHeld);
        var nodes = nodeObjects?.Invoke();
        var work = new SingletonWork(new SingletonTerm(settings, entities, nodes, watcher.Changed, time), store, self, watcher, heard, controllers);
        Task?[] tasks =
        [
            placement?.WhenTakenAwayAsync(self.Node, _wasFit, term.Token),
            RenewAsync(held, term.Token),
            watcher.RunAsync(term.Token),
            work.WatchStreamsAsync(term.Token),
            heard?.Changed.ForwardAsync(watcher.Changed, term.Token),
            nodes?.RunAsync(term.Token),
            nodes?.Changed.ForwardAsync(watcher.Changed, term.Token),
            .. work.Controllers.Select(controller => controller.WatchAsync(term.Token)),
            work.RunAsync(held, Fault, term.Token),
        ];
        // The term ends when any of these tasks ends, however it ends.
        await Task.WhenAll(tasks.OfType<Task>().Select(task => EndTermAfter(task, term)));
    }

    private static async Task EndTermAfter(Task task, CancellationTokenSource term)
    {
        try
        {
            await task;
        }
        catch (OperationCanceledException) when (term.IsCancellationRequested)
        {
            return;
        }
        finally
        {
            term.Cancel();
        }
    }

    private async Task RenewAsync(HeldLease held, CancellationToken cancellationToken)
    {
        var trouble = new Trouble(report);
        while (held.IsSurelyHeld)
        {
            var pause = held.SinceConfirmed < settings.LeaseDuration / 6 ? settings.LeaseDuration / 5 : settings.LeaseDuration / 12;
            await Task.Delay(pause, time, cancellationToken);
            switch (await held.PutAsync(Record().Encode(), cancellationToken))
            {
                case HoldOutcome.Taken taken:
                    var holder = taken.Current is { } lease ? SingletonLeaseRecord.TryDecode(lease.Value.Span)?.Node : null;
                    report(holder is { } node ? $"the singleton lease is node {node}'s now" : "the singleton lease is gone");
                    return;
                case HoldOutcome.Unsure unsure:
                    trouble.Met($"the singleton lease was not renewed: {unsure.Reason}");
                    break;
                default:
                    trouble.Over();
                    break;
            }
        }
        report("the singleton lease could not be renewed in time");
    }

    // The caller's token is not used: a clean shutdown has cancelled it, and exists to release the lease. The store's own deadline limits this call.
    private async Task ReleaseAsync(HeldLease held)
    {
        if (await held.DeleteAsync(CancellationToken.None) is { } trouble)
            report($"the singleton lease could not be deleted and will run out: {trouble}");
    }

    private void Become(bool isHolder, string what)
    {
        Status = new SingletonStatus(isHolder, time.GetUtcNow(), []);
        report(what);
    }

    private void Fault(ImmutableArray<string> faults, string? storeFault)
    {
        foreach (var fault in faults.Except(Status.Faults))
            report(fault);
        Status = Status with { Faults = faults };
        Fault(storeFault);
    }

    private void Fault(string? storeFault)
    {
        if (storeFault == _storeFault)
            return;
        _storeFault = storeFault;
        StoreFaulted(storeFault);
    }
}

/// <summary>What one node can say of the cluster's singletons.</summary>
/// <param name="IsHolder">Whether they run here.</param>
/// <param name="Faults">What the holder can't do, one sentence each; empty elsewhere.</param>
public sealed record SingletonStatus(bool IsHolder, DateTimeOffset Since, ImmutableArray<string> Faults);

/// <summary>The value of the <c>singleton</c> lease: who runs the cluster's entities.</summary>
/// <param name="StoreFault">Why the holder can't write to the cluster's streams; null while it can.</param>
public sealed record SingletonLeaseRecord(NodeName Node, string Uid, long Incarnation, string? StoreFault = null)
{
    /// <summary>Whether the holder hears of the other agents, so that theirs may renew their leases seldom.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsListening { get; init; }

    public const string LeaseName = "singleton";

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, ClusterJson.Default.SingletonLeaseRecord);

    /// <returns>Null if the value is not such a record as this version knows it.</returns>
    public static SingletonLeaseRecord? TryDecode(ReadOnlySpan<byte> value)
    {
        try
        {
            return JsonSerializer.Deserialize(value, ClusterJson.Default.SingletonLeaseRecord);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
