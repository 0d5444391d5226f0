using System.Net.Sockets;
using System.Security.Cryptography;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Agent.Remoting;
using Fabric.Cluster;
using Fabric.Datapath;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Fabric.Linux;
using Fabric.Linux.Unix;
using Fabric.Messages;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Fabric.Node.Agent;

/// <summary>The node's agent: runs the control plane with the real kernel, Open vSwitch, journal and sockets.</summary>
/// <remarks>Stopping the agent does not affect forwarding: the bridge, ports, flows and pods are unchanged.</remarks>
public sealed partial class Agent(NodeOptions options, string version, ILoggerFactory loggers, TimeProvider time)
{
    private readonly ILogger _log = loggers.CreateLogger<Agent>();
    private bool _shouldRestart;
    private ObservedClusterSettings? _confirmedSettings;

    /// <summary>Runs until cancelled.</summary>
    /// <remarks>
    /// Every component is created with the node's address and MTU, and peers learn the address from the node's lease. When either changes, the agent shuts down
    /// gracefully and restarts in the same process.
    /// </remarks>
    /// <exception cref="AgentException">It can't start, or must stop; the message is for the operator.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        do
        {
            _shouldRestart = false;
            await RunOnceAsync(cancellationToken);
        }
        while (_shouldRestart && !cancellationToken.IsCancellationRequested);
    }

    private async Task RunOnceAsync(CancellationToken cancellationToken)
    {
        using var directory = OpenStateDirectory();
        using var api = options.Kubernetes is { } target ? StartOptions.OpenApi(target, isFromStore: $"{target}" == $"{options.ClusterStore}", time) : null;
        await using var loop = new EventLoop("fabric", e => _log.LogError(e, "unexpected failure on the event loop"));
        var (journal, replaced) = JournalFile.Open(directory.JournalPath, directory.Incarnation, time, _log);
        var damage = await RunWithJournalAsync(journal, replaced);
        if (damage is null)
            return;
        // Start a new journal and run again; forwarding continues meanwhile. Damage can surface this late, because opening a file does not check its events,
        // and an open file can still be damaged.
        (journal, replaced) = JournalFile.Replace(directory.JournalPath, damage, time, _log);
        if (await RunWithJournalAsync(journal, replaced) is { } secondDamage)
            throw new AgentException(secondDamage.Message, secondDamage);

        async Task<JournalException?> RunWithJournalAsync(SqliteNodeJournal opened, NodeEvent.JournalReplaced? replacement)
        {
            await using var _ = opened;
            // From here on everything that holds state lives on the loop.
            return await loop.RunAsync(() => RunOnLoopAsync(loop, directory, api, opened, replacement, cancellationToken));
        }
    }

    /// <returns>The error if a damaged journal ended the run; otherwise null.</returns>
    private async Task<JournalException?> RunOnLoopAsync(EventLoop loop, StateDirectory directory, KubernetesApi? api,
        SqliteNodeJournal journal, NodeEvent.JournalReplaced? replaced, CancellationToken cancellationToken)
    {
        NodeProjection projection;
        try
        {
            projection = await NodeCore.ReplayJournalAsync(journal, time, cancellationToken);
        }
        catch (JournalException e) when (!e.IsTransient)
        {
            return e;
        }
        var clusterCheck = api is null ? Task.CompletedTask : ClusterChangeGuard.CheckIdentityAsync(api, directory, time, _log, cancellationToken);
        var guard = new OptionGuard(options, projection, directory, api, time, loggers.CreateLogger<OptionGuard>());
        var effective = await guard.ReviewAsync(_confirmedSettings, cancellationToken);
        var node = await DetectParametersAsync(effective, directory, api, PeerVteps(projection.State), cancellationToken);
        await clusterCheck;
        ClusterChangeGuard.ThrowIfRenamed(node, projection.State);
        await using var services = CreateServices(effective, loop, directory, api, journal, projection, node)
            .AddSingleton(guard).AddStatus<OptionGuard>().BuildServiceProvider();
        var core = services.GetRequiredService<NodeCore>();
        await core.LoadAsync(cancellationToken);
        var (underlay, remoting) = (services.GetRequiredService<UnderlayWatch>(), services.GetService<AgentRemoting>());
        // Leaving the Akka cluster takes seconds. The other components stop afterwards, so that pods are served meanwhile.
        using var stopSource = new CancellationTokenSource();
        using var leaveSource = CancellationTokenSource.CreateLinkedTokenSource(stopSource.Token);
        await using var endpoints = await AgentEndpoints.OpenAsync(services, stopSource.Token);
        using var socket = ListenForCni();
        var (cni, telemetry) = (services.GetRequiredService<DeferredDels>(), services.GetRequiredService<AgentTelemetry>());
        var listener = new CniListener(socket, call => loop.RunAsync(call), cni.HandleAsync, NewCorrelation, time, telemetry)
        {
            Readers = services.GetServices<ConfigurationReader>(),
            PodObserver = services.GetService<IPodCallObserver>(),
        };
        var recovered = new TaskCompletionSource();
        Task[] work =
        [
            core.RunAsync(replaced, recovered.SetResult, stopSource.Token),
            RunAfterAsync(recovered.Task, () => RestartAfterAsync(underlay.RunAsync(() => PeerVteps(projection.State), stopSource.Token)), stopSource.Token),
            RestartAfterAsync(guard.RunAsync(services.GetRequiredService<ClusterLink>(), stopSource.Token)),
            ShutDownWhenRequestedAsync(),
            .. remoting is null ? Array.Empty<Task>() : [JoinClusterAsync(remoting)],
            Task.Run(() => listener.RunAsync(stopSource.Token), CancellationToken.None),
        ];
        _log.LogInformation("fabric-node {Version}: node {Node} ({Uid}), incarnation {Incarnation}, CNI on {Socket}",
            version, options.NodeName, directory.Uid, directory.Incarnation, options.CniSocket);

        async Task JoinClusterAsync(AgentRemoting agentRemoting)
        {
            await Task.WhenAny(recovered.Task, Task.Delay(Timeout.InfiniteTimeSpan, time, leaveSource.Token));
            if (!leaveSource.IsCancellationRequested)
                await Task.Run(() => agentRemoting.RunAsync(endpoints.QueryHandler, leaveSource.Token, stopSource.Token), CancellationToken.None);
        }

        async Task ShutDownWhenRequestedAsync()
        {
            using var requested = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, stopSource.Token);
            await NoThrow.Delay(Timeout.InfiniteTimeSpan, time, requested.Token);
            stopSource.Token.ThrowIfCancellationRequested();
            await core.PrepareStopAsync();
            if (remoting is not null)
                await LeaveClusterAsync();
        }

        // The first task that ends stops all others, so this one keeps waiting, and JoinClusterAsync ends once the agent has left.
        Task LeaveClusterAsync()
        {
            leaveSource.Cancel();
            return Task.Delay(Timeout.InfiniteTimeSpan, time, stopSource.Token);
        }

        async Task RestartAfterAsync(Task change)
        {
            await change;
            services.GetRequiredService<PodCidrReconciler>().IsRestarting = true;
            // Only a node that still has its address can leave the Akka cluster gracefully.
            if (remoting is not null && node.Vteps.All(Underlay.IsLocalAddress))
                await LeaveClusterAsync();
        }

        string? RestartReason() => underlay.RestartReason ?? (guard.ConfirmedSettings is null ? null : "the changed options match the cluster");

        Exception? failure = null;
        try
        {
            await TaskGroup.RunAsync(work, stopSource);
            (_shouldRestart, _nodeObjectAddresses, _confirmedSettings) = (RestartReason() is not null, underlay.NextAddresses, guard.ConfirmedSettings);
            return null;
        }
        catch (JournalException e) when (e.IsDamage && e.File == Path.GetFullPath(directory.JournalPath))
        {
            failure = e;
            return e;
        }
        catch (SwitchException e)
        {
            failure = e;
            throw new AgentException($"{e.Operation}: {e.Message}", e);
        }
        catch (Exception e)
        {
            failure = e;
            throw;
        }
        finally
        {
            await services.GetRequiredService<JournalMaintenance>().RecordStopAsync(failure?.Message ?? RestartReason() ?? "shutdown was requested");
            _log.LogInformation("the agent has stopped; the bridge, its ports and its flows keep forwarding");
        }
    }

    private static async Task RunAfterAsync(Task first, Func<Task> then, CancellationToken cancellationToken)
    {
        await first.WaitAsync(cancellationToken);
        await then();
    }

    /// <summary>Creates new services for each run, because they depend on the node's address and MTU.</summary>
    private IServiceCollection CreateServices(
        NodeOptions effective, EventLoop loop, StateDirectory directory, IKubernetesApi? api, SqliteNodeJournal journal,
        NodeProjection projection, NodeParameters node)
    {
        var services = new ServiceCollection().AddSingleton(effective).AddSingleton(time).AddSingleton(loggers).AddSingleton(loop).AddSingleton(node)
            .AddSingleton(directory).AddSingleton(journal).AddSingleton(projection)
            .AddSingleton(new AgentIdentity(options.NodeName, directory.Uid, directory.Incarnation, version, time.GetUtcNow()));
        if (api is not null)
            services.AddSingleton(api);
        return services.AddFeatures(effective).AddHostFeatures(effective).AddDeferredDels(options.CniSocket, NewCorrelation);
    }

    private StateDirectory OpenStateDirectory()
    {
        try
        {
            return StateDirectory.Open(options.StateDir);
        }
        catch (SystemCallException e) when (e.IsTransient)
        {
            throw new AgentException($"another agent uses --state-dir {options.StateDir}; stop it first: {e.Message}", e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or SystemCallException)
        {
            throw new AgentException($"--state-dir {options.StateDir}: {e.Message}", e);
        }
    }

    private Socket ListenForCni()
    {
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(options.CniSocket)!);
            return UnixListener.Listen(options.CniSocket);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or SystemCallException)
        {
            throw new AgentException($"--cni-socket {options.CniSocket}: {e.Message}", e);
        }
    }

    private static CorrelationId NewCorrelation() => new(Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(6)));
}
