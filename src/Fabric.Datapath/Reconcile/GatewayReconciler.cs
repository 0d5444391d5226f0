using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Datapath.Reconcile;

/// <summary>Reconciles the gateway device (the host's port on the bridge), its routes and the nft rules with the newest state.</summary>
/// <remarks>
/// Lives on the event loop. Also runs every minute, to restore deleted routes. State changes that do not affect the gateway, such as a new pod
/// without host ports, cause no work.
/// </remarks>
public sealed class GatewayReconciler(IKernel kernel, NodeProjection projection, Reconciler reconciler, ImmutableArray<Cidr> noMasqueradeCidrs,
    IEnumerable<HostSetupFactory> features, TimeProvider time, ILogger<GatewayReconciler> log)
{
    private static readonly TimeSpan ResyncInterval = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan RepairTimeout = TimeSpan.FromSeconds(5);

    /// <summary>A pass writes the addresses of all peers. While many nodes join, passes are this far apart for each peer: 2 s with 5,000.</summary>
    private static readonly TimeSpan PausePerPeer = TimeSpan.FromMicroseconds(400);

    private const int MaxListedRoutes = 5;

    private readonly ChangeSignal _wake = new();

    private readonly List<HostSetupFactory> _features = [.. features];

    // Callers that wait for a pass that begins after their call.
    private readonly List<TaskCompletionSource> _waiting = [];

    // The input of the last success. The state is immutable, so the same object has the same content.
    private (BridgeEvent.BridgeConfigured Bridge, object Tunnels, GatewayRequest Request, long At)? _applied;

    private (object Ports, ImmutableArray<PodHostPort> HostPorts)? _hostPorts;

    /// <summary>Why the gateway is not configured correctly; null if it is.</summary>
    public string? Fault { get; private set; } = "not configured yet";

    /// <summary>A warning about foreign routes into the cluster CIDRs; null if there are none.</summary>
    public string? ForeignRoutesWarning { get; private set; }

    /// <summary>Null before the first pass.</summary>
    public RouteConflicts? Conflicts { get; private set; }

    public event Action? ConflictsChanged;

    /// <inheritdoc cref="GatewayRequest.ControlPlane"/>
    public ImmutableArray<IpAddress> ControlPlane
    {
        get;
        set
        {
            if (field.SequenceEqual(value))
                return;
            field = value;
            Invalidate();
        }
    } = [];

    /// <summary>Called when the state has changed.</summary>
    public void Wake() => _wake.Raise();

    /// <summary>Forces a pass even if the state is unchanged, because the device itself may have changed.</summary>
    public void Invalidate()
    {
        _applied = null;
        _wake.Raise();
    }

    /// <summary>Completes once the gateway and its rules match the current state.</summary>
    /// <exception cref="KernelException">The gateway can't be configured.</exception>
    public async Task WhenAppliedAsync(CancellationToken cancellationToken)
    {
        var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _waiting.Add(waiter);
        _wake.Raise();
        await waiter.OrCancelledAsync(cancellationToken);
    }

    /// <summary>Checks and repairs the nft rules of an attachment's host ports.</summary>
    /// <returns>Null on success; else the error message.</returns>
    public async Task<string?> RepairAsync(PortState port, CancellationToken cancellationToken)
    {
        if (port.Request!.Runtime.HostPorts.IsEmpty)
            return null;
        using var deadline = new CancellationTokenSource(RepairTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        _applied = null;
        try
        {
            await WhenAppliedAsync(linked.Token);
            return null;
        }
        catch (KernelException e)
        {
            return e.Message;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return Fault ?? $"no answer within {RepairTimeout.TotalSeconds:0} s";
        }
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var pause = ResyncInterval;
            if (projection.State.Bridge.Configured is { } bridge && reconciler.IsInSync && !await ReconcileAsync(bridge, cancellationToken))
                pause = RetryDelay;
            await using var timer = time.CreateTimer(static self => ((GatewayReconciler)self!).Invalidate(), this, pause, Timeout.InfiniteTimeSpan);
            await _wake.NextAsync(cancellationToken);
            while (RemainingPause() is { } remaining)
                await _wake.NextAsync(remaining, time, cancellationToken);
        }
    }

    /// <summary>How long a change of only the peers still waits for more of them; null if a pass may begin.</summary>
    private TimeSpan? RemainingPause()
    {
        if (_waiting.Count > 0 || _applied is not { } applied || ReferenceEquals(applied.Tunnels, projection.State.Tunnels))
            return null;
        var remaining = PausePerPeer * projection.State.Tunnels.Count - time.GetElapsedTime(applied.At);
        var isPaused = remaining >= TimeSpan.FromMilliseconds(1) && projection.State.Bridge.Configured is { } bridge && IsUpToDateExceptPeers(bridge);
        return isPaused ? remaining : null;
    }

    private async Task<bool> ReconcileAsync(BridgeEvent.BridgeConfigured bridge, CancellationToken cancellationToken)
    {
        var waiting = _waiting.ToArray();
        _waiting.Clear();
        var failure = IsUpToDate(bridge) ? null : await TryApplyAsync(bridge, cancellationToken);
        foreach (var waiter in waiting)
        {
            if (failure is null)
                waiter.TrySetResult();
            else
                waiter.TrySetException(failure);
        }
        return failure is null;
    }

    private bool IsUpToDate(BridgeEvent.BridgeConfigured bridge) =>
        ReferenceEquals(_applied?.Tunnels, projection.State.Tunnels) && IsUpToDateExceptPeers(bridge);

    private bool IsUpToDateExceptPeers(BridgeEvent.BridgeConfigured bridge) => _applied is { } applied && ReferenceEquals(applied.Bridge, bridge)
        && applied.Request.HostPorts.SequenceEqual(HostPorts()) && applied.Request.Features.SequenceEqual(FeatureSetups())
        && time.GetElapsedTime(applied.At) < ResyncInterval;

    private async Task<KernelException?> TryApplyAsync(BridgeEvent.BridgeConfigured bridge, CancellationToken cancellationToken)
    {
        var request = RequestFor(bridge);
        // Set this first, so that a call of Invalidate during the work is not overwritten.
        _applied = (bridge, projection.State.Tunnels, request, time.GetTimestamp());
        try
        {
            var result = await kernel.ConfigureGatewayAsync(request, cancellationToken);
            foreach (var change in result.Changes)
                log.LogInformation("configured the host's network: {Change}", change);
            ReportForeignRoutes(result.ForeignRoutes);
            ReportConflicts(result.Conflicts);
            Fault = null;
            return null;
        }
        catch (KernelException e)
        {
            if (Fault != e.Message)
                log.LogWarning("the gateway can't be configured; trying again: {Reason}", e.Message);
            Fault = e.Message;
            _applied = null;
            return e;
        }
    }

    private void ReportForeignRoutes(ImmutableArray<string> routes)
    {
        const string Finding = "other programs' routes overlap pod addresses, and are left in place: ";
        const string Advice = "; this node can't reach pods in those ranges: delete the routes if they are unused, or use another cluster CIDR";
        var listed = string.Join(", ", routes.Take(MaxListedRoutes)) + (routes.Length > MaxListedRoutes ? $" and {routes.Length - MaxListedRoutes} more" : "");
        var warning = routes.IsEmpty ? null : Finding + listed + Advice;
        if (warning is not null && warning != ForeignRoutesWarning)
            log.LogWarning(Finding + "{Routes}" + Advice, listed);
        else if (warning is null && ForeignRoutesWarning is not null)
            log.LogInformation("no foreign route covers pod addresses any more");
        ForeignRoutesWarning = warning;
    }

    private void ReportConflicts(RouteConflicts conflicts)
    {
        var before = Conflicts;
        Conflicts = conflicts;
        if (before is not null && before.All.SequenceEqual(conflicts.All))
            return;
        foreach (var conflict in conflicts.All.Except(before?.All ?? []).Take(MaxListedRoutes))
            log.LogWarning("{Effect}, because of {Reason}; {Remedy}", conflict.Effect, conflict.Culprit, conflict.Remedy);
        ConflictsChanged?.Invoke();
    }

    /// <summary>The host ports of all pods that are attached or being attached.</summary>
    private ImmutableArray<PodHostPort> HostPorts()
    {
        var ports = projection.State.Ports;
        if (_hostPorts is not { } cached || !ReferenceEquals(cached.Ports, ports))
        {
            _hostPorts = cached = (ports,
            [
                .. from port in ports.Values
                   where port is { IsDesired: true, IsOrphaned: false, Request.Virtual: null }
                   from hostPort in port.Request!.Runtime.HostPorts
                   from address in port.Addresses.Select(a => a.Address).DistinctBy(a => a.IsV6)
                   where hostPort.AppliesToFamily(address.IsV6)
                   select new PodHostPort(hostPort, address),
            ]);
        }
        return cached.HostPorts;
    }

    private GatewayRequest RequestFor(BridgeEvent.BridgeConfigured bridge) => new(
        bridge.Gateway,
        bridge.GatewayMac,
        bridge.PodMtuBytes,
        bridge.PodCidrs,
        bridge.ClusterCidrs,
        noMasqueradeCidrs,
        bridge.Overlay,
        bridge.OverlayPort,
        [.. bridge.Vteps.Concat(projection.State.Tunnels.Values.SelectMany(t => t.Vteps)).Distinct().Order()])
    {
        HostPorts = HostPorts(),
        ServiceCidrs = bridge.ServiceCidrs ?? [],
        ControlPlane = ControlPlane,
        Peers = projection.State.Tunnels.Values,
        Features = FeatureSetups(),
    };

    private ImmutableArray<IHostSetup> FeatureSetups() => [.. _features.Select(feature => feature(projection.State))];
}
