using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Compatibility.Agent;
using Fabric.Datapath;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Fabric.Messages.Cni;
using Fabric.Node.Agent;
using Fabric.Services.Agent;
using Fabric.VirtualIps;
using Fabric.VirtualIps.Agent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Fabric.Simulation;

/// <summary>One run of the agent: the production control plane, in a process that can be killed.</summary>
internal sealed class SimulatedNode : ICniExecutor
{
    private readonly SimulationRun _run;
    private readonly SimulatedMachine _machine;
    private readonly long _incarnation;
    private readonly CancellationTokenSource _stopping = new();
    private readonly List<TaskCompletionSource<CniResultFrame?>> _calls = [];
    private readonly List<SimulatedSandbox> _sandboxes = [];
    private ClusterAssignments? _places;

    public SimulatedNode(SimulationRun run, SimulatedMachine machine, long incarnation, TimeSpan clockOffset, DiskFaults faults)
    {
        _run = run;
        _machine = machine;
        _incarnation = incarnation;
        Process = run.Loop.Start($"{machine.Spec.Name}.{incarnation}");
        Process.Time.StepWallClock(clockOffset);
        Process.Time.Drift = machine.Spec.Drift;
        Journal = new SimulatedJournal(machine.Disk, run.Loop, Process) { Faults = faults, Written = machine.Wrote, StaysReadable = machine.DiskStaysReadable };
        Kernel = new SimulatedKernel(run, Process, machine);
        Addresses = new SimulatedVirtualIpDriver(run, Process, machine);
        Probe = new SimulatedProbe(run, Process, machine);
        Switch = new SimulatedSwitch(run, Process, machine);
        Heard = new ReachableAgents(Process.Time);
        _ = Process.Run(LiveAsync);
    }

    public SimulatedProcess Process { get; }

    public SimulatedJournal Journal { get; }

    public SimulatedKernel Kernel { get; }

    public SimulatedVirtualIpDriver Addresses { get; }

    public SimulatedProbe Probe { get; }

    public SimulatedSwitch Switch { get; }

    /// <summary>What the cluster of agents says here, true or not; nothing at first, as after each start.</summary>
    public SingletonPlacement Placement { get; } = new();

    /// <inheritdoc cref="Placement"/>
    public ReachableAgents Heard { get; }

    /// <inheritdoc cref="Placement"/>
    public bool IsAlone { get; set; }

    /// <summary>Set once the CNI socket listens.</summary>
    public RunningCore? Core { get; private set; }

    /// <summary>Set with <see cref="Core"/> where there is a cluster.</summary>
    public ClusterLink? Cluster { get; private set; }

    public bool HasRecovered { get; private set; }

    public void Crash()
    {
        Process.Crash();
        EndCalls();
    }

    /// <summary>Like SIGTERM: the agent takes its leave.</summary>
    public void Stop() => _ = Process.Run(async () =>
    {
        await (Core?.PrepareStopAsync() ?? Task.CompletedTask);
        _stopping.Cancel();
    });

    /// <summary>A call by way of the CNI binary; null if the agent does not answer.</summary>
    public Task<CniResultFrame?> CallAsync(CniRequest request, SimulatedSandbox? sandbox)
    {
        if (Core is not { } core || !Process.IsAlive)
            return Task.FromResult<CniResultFrame?>(null);
        if (sandbox is not null)
            _sandboxes.Add(sandbox);
        // Without RunContinuationsAsynchronously: WhenAny would then be told on the thread pool, outside the loop.
        var answer = new TaskCompletionSource<CniResultFrame?>();
        _calls.Add(answer);
        _ = Process.Run(async () => answer.TrySetResult(await core.Cni.HandleAsync(request, sandbox, this, CancellationToken.None)));
        return answer.Task;
    }

    public Task<CniExecResultFrame> ExecuteAsync(CniExecFrame exec, CancellationToken cancellationToken) =>
        throw new SimulationFailedException("no call here delegates its addresses");

    private async Task LiveAsync()
    {
        try
        {
            var fold = await NodeCore.ReplayJournalAsync(Journal, Process.Time, _stopping.Token);
            using var services = Compose(fold).BuildServiceProvider();
            var core = services.GetRequiredService<NodeCore>();
            await core.LoadAsync(_stopping.Token);
            Core = new RunningCore(services);
            (Cluster, _places) = (services.GetService<ClusterLink>(), services.GetService<ClusterAssignments>());
            await core.RunAsync(null, () => _ = Process.Run(() => RecoveredAsync(services)), _stopping.Token);
            await Core.Journal.RecordStopAsync("shutdown was requested");
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // Stopped while it was starting.
        }
        catch (Exception e) when (e is JournalException or KernelException or SwitchException or AgentException)
        {
            Process.Note($"the agent ends: {e.Message}");
        }
        Process.Crash();
        EndCalls();
        _machine.Ended(this);
    }

    /// <summary>The agent's own registrations, on the simulated machine.</summary>
    private IServiceCollection Compose(NodeProjection fold)
    {
        var node = Parameters();
        var services = new ServiceCollection().AddSingleton(node).AddSingleton(node.Options).AddSingleton(fold)
            .AddSingleton(new AgentIdentity(node.Options.NodeName, node.NodeUid, _incarnation, node.Version, Process.Time.GetUtcNow()))
            .AddSingleton<TimeProvider>(Process.Time).AddSingleton<ILoggerFactory>(new TraceLogger(Process, _machine.Excuses))
            .AddSingleton<IKernel>(Kernel).AddSingleton<ISwitch>(Switch).AddSingleton<IUnjournalledSlices>(_machine.Unjournalled);
        if (_machine.Spec.Store is { } store)
            AddClusterMember(services.AddFeatures(node.Options), node.Options, fold, store);
        else
            services.AddControlPlane().AddSingleton<IAddStep>(_machine.Annotations);
        services.AddOvsCniPlugins().AddSingleton<IUserBridges>(new SimulatedUserBridges(_run, Process, _machine))
            .AddSingleton<IPortFilters>(new SimulatedPortFilters());
        return services;
    }

    /// <summary>What the features would get from the real machine and from the other agents.</summary>
    private void AddClusterMember(IServiceCollection services, NodeOptions options, NodeProjection fold, Func<SimulatedProcess, IClusterStore> store)
    {
        services.AddSingleton<BootConfirmed>(() => _machine.IsBootConfirmed).AddSingleton(Placement).AddSingleton(Heard)
            .AddSingleton(new ClusterAccess(() => store(Process), _machine.RaiseIncarnation, () => _machine.IsBootConfirmed = true, _machine.Checkpoints))
            .AddSingleton<IHostProbe>(Probe).AddSingleton<IVirtualIpDriver>(Addresses).AddSingleton(new OtherAgents(() => IsAlone, AskAgentAsync))
            .AddSingleton<Func<double>>(_run.Random.Fork().NextDouble)
            .AddSingleton<Func<CancellationToken, Task<ServiceJournal>>>(s => token => ServiceJournal.ReadAsync(
                new SimulatedJournal(_machine.ServicesDisk, _run.Loop, Process) { Faults = Journal.Faults }, options,
                s.GetRequiredService<EntityHost>(), fold.Clock, token));
        foreach (var feature in _machine.Features)
            feature.AddDrivers(services, Process);
        _machine.Spec.Kubernetes?.Invoke(Process, services);
    }

    /// <summary>As over the agents' own connections.</summary>
    private async Task<KnownAssignments?> AskAgentAsync(NodeName node, long after, CancellationToken cancellationToken)
    {
        try
        {
            await Task.Delay(_run.Random.UpTo(TimeSpan.FromMilliseconds(5)), Process.Time, cancellationToken);
            if (_machine.Spec.Network.FindAgent(node, _machine)?._places is { } other)
                return KnownAssignments.Parse(other.Latest.ToJson(after));
            await Task.Delay(Timeout.InfiniteTimeSpan, Process.Time, cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // It does not answer.
        }
        return null;
    }

    private async Task RecoveredAsync(IServiceProvider services)
    {
        HasRecovered = true;
        if (Cluster is not null)
            return;
        // The cluster's part where there is none: it assigns the node's blocks, once, and confirms them after a boot.
        await services.GetRequiredService<PodCidrReconciler>().AdoptAsync(_machine.PodCidrs, CorrelationId.None, null);
        Core!.Readiness.NeedsCidrConfirmation = false;
    }

    private void EndCalls()
    {
        foreach (var call in _calls)
            call.TrySetResult(null);
        _calls.Clear();
        foreach (var sandbox in _sandboxes)
            sandbox.Abandon();
        _sandboxes.Clear();
    }

    private NodeParameters Parameters()
    {
        var vtep = IpAddress.Parse(_machine.Spec.Vtep);
        var options = _machine.Features.Aggregate(_machine.Spec.Options with { NodeName = new NodeName(_machine.Spec.Name), UnderlayAddresses = [vtep] },
            (configured, feature) => feature.Configure(configured));
        return new NodeParameters(options, _machine.Uid, [vtep], new PodMtu(options, [vtep]).TunnelMtu(MachineNetwork.MtuBytes), _machine.BootId, "1.0.0")
        {
            Streams = _machine.Streams,
            SnapshotEvery = _machine.Spec.SnapshotEvery,
        };
    }
}

/// <summary>What tests use of a running agent.</summary>
internal sealed class RunningCore(IServiceProvider services)
{
    public NodeProjection Fold { get; } = services.GetRequiredService<NodeProjection>();

    public IEntityHost Host { get; } = services.GetRequiredService<IEntityHost>();

    public Reconciler Reconciler { get; } = services.GetRequiredService<Reconciler>();

    public AgentReadiness Readiness { get; } = services.GetRequiredService<AgentReadiness>();

    public JournalMaintenance Journal { get; } = services.GetRequiredService<JournalMaintenance>();

    public NetworkReconciler Networks => services.GetRequiredService<NetworkReconciler>();

    public CniService Cni { get; } = services.GetRequiredService<CniService>();

    public WorkQueues Queues { get; } = services.GetRequiredService<WorkQueues>();

    public GatewayReconciler Gateway { get; } = services.GetRequiredService<GatewayReconciler>();

    public Func<AgentStatus> ReadStatus => services.GetRequiredService<NodeView>().Read;

    public Func<Task> PrepareStopAsync { get; } = services.GetRequiredService<NodeCore>().PrepareStopAsync;
}
