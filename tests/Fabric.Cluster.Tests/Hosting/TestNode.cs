using System.Globalization;
using Fabric.Actors;
using Fabric.Contracts;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;

namespace Fabric.Cluster.Tests;

/// <summary>
/// A node as the agent will be: its lease, its candidacy for the singletons, and the streams that it follows.
/// </summary>
internal sealed class TestNode(IClusterStore store, TimeProvider time, int number, ClusterSettings settings)
{
    private readonly CancellationTokenSource _life = new();
    private readonly CancellationTokenSource _role = new();
    private SingletonHost? _host;
    private EntityHost? _actors;

    public IClusterStore Store => store;

    public NodeName Name { get; } = new(string.Create(CultureInfo.InvariantCulture, $"node-{number:0000}"));

    public List<string> Reports { get; } = [];

    public VtepMesh.State? Mesh { get; private set; }

    public PodCidr.State? PodCidrs { get; private set; }

    public NodeLease? Lease { get; private set; }

    public LeaseRenewalResult? LeaseEnd { get; private set; }

    public bool IsHolder => _host?.Status.IsLeader == true;

    /// <summary>This node's actor system. Few of a thousand nodes ever need it.</summary>
    public EntityHost Actors => _actors ??= ClusterActors.StartHost(time);

    public SingletonStatus? Status => _host?.Status;

    /// <summary>Null outside Kubernetes.</summary>
    public NodeObjects? Objects { get; init; }

    /// <summary>Null outside Kubernetes.</summary>
    public Func<INetworkObjects>? Networks { get; init; }

    /// <summary>Null outside Kubernetes.</summary>
    public Func<LeaderTerm, IAddressObjects>? Addresses { get; init; }

    public bool IgnoresExcludeLabel { get; init; }

    public ILanProber? Prober { get; init; }

    public SingletonControllerFactory[] ExtraControllers { get; init; } = [];

    /// <summary>Null: nobody chooses who runs the singletons.</summary>
    public SingletonPlacement? Placement { get; init; }

    /// <summary>Null: nobody hears of any agent.</summary>
    public ReachableAgents? Heard { get; init; }

    /// <summary>How often the node's lease was written.</summary>
    public int Renewals { get; private set; }

    public Membership.State? Members { get; private set; }

    public NodeIdentity Identity => new(Name, $"uid-{number}", 0, [Address(192, 0)], [Address(10, 9)], "0.1.0", ClusterEvents.Catalog.Level,
        Objects?.UidOf(Name));

    /// <param name="follows">Whether it also follows the mesh and the pod CIDRs.</param>
    public async Task RunAsync(bool follows = true)
    {
        Lease = new NodeLease(store, Identity, settings.LeaseDuration, time, new CallbackLogger(Reports.Add)) { Reachability = Heard,
        Renewed = () => Renewals++ };
        var record = await Lease.AcquireAsync(_life.Token);
        var self = new SingletonLeaseRecord(Name, record.Uid, record.Incarnation);
        SingletonControllerFactory[] controllers =
        [
            term => new VirtualNetworkController(term, Networks?.Invoke()),
            term => new AddressController(
                term, Addresses?.Invoke(term), IgnoresExcludeLabel, Prober is null ? null : new LanSurvey(term, Prober, new CallbackLogger(Reports.Add))),
            .. ExtraControllers,
        ];
        _host = new SingletonHost(store, settings, self, () => Actors, time, new CallbackLogger(Reports.Add), controllers,
            Objects is null ? null : () => Objects, Placement, Heard);
        await Task.WhenAll(
            KeepLeaseAsync(),
            _host.RunAsync(_role.Token),
            follows ? FollowAsync(new VtepMesh(), VtepMesh.Id("default"), s => Mesh = s) : Task.CompletedTask,
            follows ? FollowAsync(new Membership(), Membership.Id(settings.Cluster), s => Members = s) : Task.CompletedTask,
            follows ? FollowAsync(new PodCidr(), PodCidr.Id(settings.Cluster), s => PodCidrs = s) : Task.CompletedTask);
    }

    /// <summary>As SIGKILL does: it renews nothing any more.</summary>
    public Task KillAsync() => StopAsync();

    /// <summary>Ends everything in good order.</summary>
    public Task StopAsync()
    {
        _role.Cancel();
        _life.Cancel();
        return Task.CompletedTask;
    }

    private IpAddress Address(uint first, uint second) =>
        IpAddress.V4(first << 24 | second << 16 | (uint)(number + 1));

    private async Task KeepLeaseAsync() => LeaseEnd = await Lease!.RunAsync(_life.Token);

    private async Task FollowAsync<TState>(IEntity<TState> entity, PersistenceId id, Action<TState> take)
        where TState : class
    {
        try
        {
            await foreach (var step in new ClusterProjection<TState>(entity, id, store, ClusterEvents.Catalog, time).FollowAsync(_life.Token))
            {
                if (step is ProjectionStep<TState>.EventApplied folded)
                    take(folded.State);
                else if (step is ProjectionStep<TState>.SnapshotLoaded jumped)
                    take(jumped.State);
            }
        }
        catch (OperationCanceledException) when (_life.IsCancellationRequested)
        {
            return;
        }
    }
}
