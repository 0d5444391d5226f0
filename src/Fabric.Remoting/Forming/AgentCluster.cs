using System.Collections.Immutable;
using System.Net;
using System.Text.Json;
using Akka.Actor;
using Akka.Cluster;
using Akka.Hosting;
using Fabric.Actors;
using Fabric.Cluster;

namespace Fabric.Remoting;

/// <summary>Makes this agent one of the cluster of agents, and again whenever it has fallen out of it.</summary>
/// <remarks>
/// <para>
/// Agents find each other in the cluster's store alone. Which cluster is the one is decided there by compare-and-set; who is alive in
/// it, and who goes on after a cut, by Akka. Two clusters may exist for a moment (a founder was paused, a cut is not judged yet): what
/// runs in them must bear that.
/// </para>
/// <para>While the store is away the cluster goes on, and nobody joins, founds or changes seats.</para>
/// </remarks>
/// <param name="certificates">Somebody must run them too.</param>
/// <param name="report">Is told what becomes of this agent's membership.</param>
public sealed partial class AgentCluster(
    AgentClusterOptions options, IClusterStore store, AgentCertificates certificates, TimeProvider time, Action<string> report)
{
    /// <summary>Before a system that does not start, or a seat that another took first, is tried again.</summary>
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    /// <summary>Akka tells that a member is up a moment before its own state says so: it is looked at instead. Leaving is over as soon.</summary>
    private static readonly TimeSpan LookSoon = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// A member that is asked lets an agent in within seconds. One that nobody lets in, or whom only members have let in that have ended since,
    /// has a better chance as another incarnation.
    /// </summary>
    private static readonly TimeSpan LetInWithin = TimeSpan.FromSeconds(15);

    private readonly LeaseWatcher _watcher = new(store, RemotingJson.Prefix, time, report);
    private readonly MemberSlotSelector _plan = new(options.Seats, options.ControlSeats);
    private readonly SlotRecord _vacant = new(options.Node, Guid.NewGuid().ToString("N"));
    private readonly Trouble _trouble = new(report);
    private readonly MemberObservations _observations = new(time);
    private IPEndPoint _endPoint = options.EndPoint;
    private bool _joinsFirstPart;
    private volatile AgentClusterStatus _status = new(null, null, 0, []);

    public AgentClusterStatus Status => _status;

    /// <summary>Raised when <see cref="Status"/> or <see cref="Members"/> has changed.</summary>
    public ChangeSignal StatusChanged => _observations.Changed;

    /// <summary>The cluster's members as Akka on this agent sees them, in the order of their names; empty for an agent without a seat.</summary>
    public ImmutableArray<AgentObservation> Members => _observations.Seen;

    /// <summary>The nodes whose agents this one hears of, as members or through them; null if it is no member.</summary>
    public IReadOnlySet<string>? Heard => _status.IsUp
        ? _observations.Clients.Present.Union(Members.Where(m => m.IsReachable).Select(m => m.Node))
        : null;

    /// <summary>The nodes whose agents are fit to run the cluster's singletons, the first choice first; empty while none is known.</summary>
    /// <remarks>A member finds all fit that it reaches, and does not wait until the others are judged. Who is none goes by the store.</remarks>
    public ImmutableArray<string> Candidates => _status is { IsUp: true } ? _observations.Candidates : _status.ControlNodes;

    /// <summary>Whether the others hear of this agent. One that is cut off finds most of them unreachable.</summary>
    public bool IsHeard => IsConnectedClient || _status.IsUp
        && Members.Any(m => m.Node == options.Node && m.IsReachable) && Members.Count(m => m.IsReachable) * 2 > Members.Length;

    /// <summary>The member that this agent turns to while it is a client.</summary>
    public MemberChoice Contacts { get; } = new(options.Node);

    /// <summary>Whether this agent is a client that is connected to a member.</summary>
    public bool IsConnectedClient => _observations.Clients.IsAttended;

    public TransportCounters Counters { get; } = new();

    internal Dial? Dial { get; init; }

    /// <summary>Where an agent is asked (<see cref="RemoteAnswer"/>) that listens there.</summary>
    public static Address AddressOf(IPEndPoint endPoint) => TlsTransport.AddressOf($"akka.{TlsTransport.Scheme}", ClusterSystem.Name, endPoint);

    /// <summary>Runs until cancelled; then it leaves the cluster in good order, and returns.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                if (!await BeMemberAsync(cancellationToken))
                    await BeClientAsync(cancellationToken);
            }
            catch (InvalidOperationException e)
            {
                _trouble.Met(e.Message);
                await Quiet.Delay(RetryAfter, time, cancellationToken);
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }
        }
    }

    /// <returns>False: all seats are taken.</returns>
    private async Task<bool> BeMemberAsync(CancellationToken cancellationToken)
    {
        // It watches until this agent has left.
        using var end = new CancellationTokenSource();
        var watching = _watcher.RunAsync(end.Token);
        try
        {
            while (await TakeSeatAsync(cancellationToken) is { } seat)
                await LiveAsync(seat, cancellationToken);
            return false;
        }
        finally
        {
            await end.CancelAsync();
            await watching;
            _watcher.Observer.Lose();
        }
    }

    /// <summary>The agent's own seat again, or one that is free.</summary>
    /// <returns>Null: all are taken.</returns>
    private async Task<HeldSlot?> TakeSeatAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var seen = _watcher.Changed.Count;
            if (_watcher.Observer.IsReady)
            {
                if (_plan.Choose(Look(), options.Node) is not var (number, version))
                    return null;
                // What it says is that nobody can join by this agent, whose last system may have said otherwise.
                var seat = new HeldSlot(store, number, version, _vacant, options.LeaseDuration, time);
                if (await seat.WriteAsync(cancellationToken) && seat.Due > TimeSpan.Zero)
                    return seat;
            }
            await _watcher.WaitAsync(seen, RetryAfter, cancellationToken);
        }
    }

    /// <summary>One actor system of a member, from its start to its end.</summary>
    private async Task LiveAsync(HeldSlot seat, CancellationToken cancellationToken)
    {
        await using var system = await StartAsync(seat.Number, cancellationToken);
        seat.Record = _vacant with { Address = system.Cluster.SelfAddress.ToString(), Uid = system.Cluster.SelfUniqueAddress.Uid };
        _ = system.System.WhenTerminated.ContinueWith(_ => _watcher.Changed.Raise(), TaskScheduler.Default);
        try
        {
            report(await StayAsync(system, seat, cancellationToken));
        }
        finally
        {
            // Nobody tries to join by it meanwhile, and whoever leaves at the same time need not wait for it.
            seat.Record = _vacant;
            await Task.WhenAll(seat.WriteAsync(CancellationToken.None), LeaveAsync(system));
            Tell(new AgentClusterStatus(null, seat.Number, 0, []));
        }
    }

    /// <returns>Why the system is to end, or has ended.</returns>
    private async Task<string> StayAsync(ClusterSystem system, HeldSlot seat, CancellationToken cancellationToken)
    {
        var (founded, epoch) = (0L, 0L);
        var (joining, asked) = (new Formation.Step.Join(0, []), time.GetTimestamp());
        var status = new AgentClusterStatus(system.System, seat.Number, 0, []);
        while (true)
        {
            var seen = _watcher.Changed.Count;
            if (system.System.WhenTerminated.IsCompleted)
                return "this agent was downed, and joins again";
            if (_watcher.Observer.IsReady)
            {
                var look = Look();
                if (epoch == 0 && system.Cluster.SelfMember.Status is MemberStatus.Up or MemberStatus.WeaklyUp)
                    (epoch, _joinsFirstPart) = (founded > 0 ? founded : EpochOf(system, look), false);
                status = Seen(status, look);
                seat.Record = seat.Record with { IsRenewedRarely = _plan.MayRenewRarely(look, seat.Number, epoch) };
                if (_plan.MovesUp(look, seat.Number, options.Node))
                    return "a control plane member slot is free: this agent takes it";
                if (HasComeApart(look, epoch))
                {
                    _joinsFirstPart = true;
                    return $"cluster {epoch} has come apart: this agent goes to its first part";
                }
                switch (Formation.Decide(look, options.Node, epoch, _joinsFirstPart))
                {
                    case Formation.Step.Leave leave:
                        return $"cluster {leave.Epoch} has taken the place of cluster {epoch}: this agent goes there";
                    // Half a member of the old cluster, Akka would ignore every further wish to join; a new system is free.
                    case Formation.Step.Join join when joining.Epoch > 0 && joining.Epoch != join.Epoch:
                    case Formation.Step.Found when joining.Epoch > 0:
                        return $"cluster {joining.Epoch} ended before this agent was up in it";
                    case Formation.Step.Join join when founded == 0 && !join.Members.SequenceEqual(joining.Members):
                        (joining, asked) = (join, time.GetTimestamp());
                        system.Cluster.JoinSeedNodes(join.Members.Select(Address.Parse));
                        break;
                    case Formation.Step.Found found when founded == 0:
                        if (!await FoundAsync(look, found.Epoch, cancellationToken))
                            break;
                        founded = found.Epoch;
                        report($"this agent founds cluster {founded}");
                        system.Cluster.Join(system.Cluster.SelfAddress);
                        break;
                    default:
                        break;
                }
            }
            if (epoch == 0 && joining.Epoch > 0 && !ReachesMember(system) && time.GetElapsedTime(asked) > LetInWithin)
                return $"cluster {joining.Epoch} does not let this agent in: it tries again from the beginning";
            seat.Record = seat.Record with { Epoch = epoch };
            if (seat.Due == TimeSpan.Zero && !await seat.WriteAsync(cancellationToken))
                return "another agent has taken this one's member slot";
            // Who is told that this agent is up may rely on the others' knowing it.
            Tell(status with { Epoch = epoch });
            await _watcher.WaitAsync(seen, epoch == 0 ? LookSoon : Pause(seat), cancellationToken);
        }
    }

    private async Task<ClusterSystem> StartAsync(int? seat, CancellationToken cancellationToken)
    {
        var setup = new TlsTransportSetup(_endPoint, certificates, options.Limits, Counters, Dial) { Log = options.Associations };
        var roles = MemberRoles.Of(options.Node, seat, seat is { } number && _plan.IsControl(number), options.Format);
        var watched = options.System with
        {
            MostMembers = options.Seats,
            Configure = builder =>
            {
                builder.WithActors((system, _) =>
                {
                    system.ActorOf(Props.Create(() => new MembersActor(_observations)), "members");
                    if (seat is not null)
                        system.ActorOf(Props.Create(() => new ClientsActor(_observations.Clients, time)), ClientsActor.Name);
                    if (options.System.Answers is { } answers)
                        system.ActorOf(Props.Create(() => new AnswersActor(answers)), AnswersActor.Name);
                });
                options.System.Configure(builder);
            },
        };
        var system = await ClusterSystem.StartAsync(watched, setup, roles, cancellationToken);
        _endPoint = new IPEndPoint(_endPoint.Address, system.Cluster.SelfAddress.Port!.Value);
        _trouble.Over();
        return system;
    }

    private async Task<bool> FoundAsync(ClusterSnapshot look, long epoch, CancellationToken cancellationToken)
    {
        var record = JsonSerializer.SerializeToUtf8Bytes(new FoundingRecord(epoch, options.Node), RemotingJson.Default.FoundingRecord);
        var outcome = await store.PutLeaseAsync(
            FoundingRecord.LeaseName, record, options.LeaseDuration, look.FoundingVersion, cancellationToken);
        return outcome is LeaseOutcome.Done;
    }

    /// <summary>The cluster that the agent is in is that of its fellow members, whichever it has asked: they may have moved since.</summary>
    private static long EpochOf(ClusterSystem system, ClusterSnapshot look)
    {
        var members = system.Cluster.State.Members.Select(m => (m.Address.ToString(), m.UniqueAddress.Uid)).ToHashSet();
        return look.Seats.Max(s => s.Record is { Address: { } address } r && members.Contains((address, r.Uid)) ? r.Epoch : 0);
    }

    /// <summary>Whether a member is there who can make this agent one: Akka alone would wait for ever for those who are gone.</summary>
    private static bool ReachesMember(ClusterSystem system)
    {
        var state = system.Cluster.State;
        return state.Members.Except(state.Unreachable).Any(m => m.Status is MemberStatus.Up && m.UniqueAddress != system.Cluster.SelfUniqueAddress);
    }

    /// <summary>What the store says of the others.</summary>
    private AgentClusterStatus Seen(AgentClusterStatus status, ClusterSnapshot look)
    {
        Seat[] up = [.. look.Seats.Where(s => s is { IsAlive: true, Record: { Epoch: > 0, Address: not null } })];
        var known = Members.Select(m => m.Node).ToHashSet(StringComparer.Ordinal);
        return status with
        {
            Members = [.. up.Select(s => Address.Parse(s.Record!.Address))],
            ControlNodes = [.. up.Where(s => _plan.IsControl(s.Number)).Select(s => s.Record!.Node)],
            Apart = [.. look.Seats.Where(s => s is { IsAlive: true, Record: { Address: not null, IsRenewedRarely: false } r } && !known.Contains(r.Node))
                .Select(s => s.Record!.Node)],
        };
    }

    private ClusterSnapshot Look() => ClusterSnapshot.Of(_watcher.Observer.Look());

    /// <summary>Until the seat must be renewed, or another's lease would expire.</summary>
    private TimeSpan Pause(HeldSlot seat)
    {
        var due = seat.Due == TimeSpan.Zero ? RetryAfter : seat.Due;
        return _watcher.Observer.NextExpiry() is { } expiry && expiry < due ? expiry : due;
    }

    private void Tell(AgentClusterStatus status)
    {
        var before = _status;
        _status = status;
        if (!before.IsSame(status))
            StatusChanged.Raise();
    }
}
