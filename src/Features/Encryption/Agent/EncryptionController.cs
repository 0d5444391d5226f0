using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Options;
using Fabric.Datapath;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Encryption.Agent;

/// <summary>Reconciles the kernel's WireGuard state with the options, the cluster's keys and the observed handshakes.</summary>
/// <remarks>Each pass reads the kernel, plans, applies, and journals the result. Lives on the event loop.</remarks>
internal sealed class EncryptionController(NodeParameters node, NodeProjection projection, ClusterLink cluster, StreamFollower<ClusterKeys.State> published,
    IWireGuard wireGuard, KeyRing keys, HandshakeTracker handshakes, FirewallMonitor firewall, ModeSelector modes, EncryptionJournal journal,
    HostNetworkWatch hostNetwork, GatewayReconciler gateway, TimeProvider time, ILogger<EncryptionController> log) : IAgentPart
{
    /// <summary>The kernel does not report handshakes, so passes are frequent for a while after each change.</summary>
    private static readonly TimeSpan BusyInterval = TimeSpan.FromMilliseconds(500), BusyDuration = TimeSpan.FromSeconds(15),
        IdleInterval = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(50);

    private readonly ChangeSignal _wake = new();

    // When the kernel's state last matched Applied. Null after a reboot: missing rules are then no interruption, because no packet has been sent yet.
    private DateTimeOffset? _checkedAt = projection.State.Agent?.BootId == node.BootId ? projection.PreviousRunEnd : null;
    private long _changedAt = time.GetTimestamp();
    private (object? Tunnels, object? Keys) _inputs;

    /// <summary>The kernel's state after the last pass. The journal may lag behind.</summary>
    public EncryptionState Applied { get; private set; } = journal.State;

    public WireGuardStatus Status { get; private set; } = WireGuardStatus.None;

    /// <summary>The plaintext packets that were dropped since this agent started.</summary>
    public (long Received, long Sent) PlaintextDrops { get; private set; }

    public ImmutableArray<PeerSession> Sessions { get; private set; } = [];

    /// <summary>The peers whose packets are dropped, because their route bypasses WireGuard.</summary>
    public ImmutableSortedSet<NodeName> Misrouted { get; private set; } = [];

    /// <summary>The keys that peers may send to; null before the first complete pass.</summary>
    public ImmutableArray<WireGuardKey>? AcceptedKeys { get; private set; }

    /// <summary>Why the last pass failed; null if it did not.</summary>
    public string? Fault { get; private set; }

    /// <summary>Raised after each pass.</summary>
    public event Action? Reconciled;

    private bool IsUnused => !node.Options.Encryption.IsOn && !Applied.IsInUse && Fault is null && AcceptedKeys is not null;

    /// <summary>Restores the WireGuard peers and strict mode (which drops plaintext) before the bridge gets any flow.</summary>
    /// <exception cref="AgentException">Strict mode can't be set up.</exception>
    public async Task LoadAsync(CancellationToken cancellationToken)
    {
        keys.Load();
        if (!node.Options.Encryption.IsOn && !Applied.IsInUse)
            return;
        handshakes.TrustedAfter = await journal.ReadEnabledSinceAsync(cancellationToken);
        await TryReconcileAsync(isStarting: true, cancellationToken);
        if (node.Options.Encryption.Mode == EncryptionMode.Strict && modes.DelayReason is null && !Status.IsStrict && Fault is not null)
            throw new AgentException($"--encryption-strict: plaintext can't be refused: {Fault}");
    }

    public Task RunAsync(CancellationToken cancellationToken)
    {
        projection.Changed += WakeIfOutdated;
        hostNetwork.Changed += _wake.Raise;
        return TaskGroup.RunAsync(token => [cluster.Changes.SubscribeAsync(WakeIfOutdated, token), ReconcileLoopAsync(token)], cancellationToken);
    }

    private void WakeIfOutdated()
    {
        if (!ReferenceEquals(_inputs.Tunnels, projection.State.Tunnels) || !ReferenceEquals(_inputs.Keys, published.State))
            _wake.Raise();
    }

    private async Task ReconcileLoopAsync(CancellationToken cancellationToken)
    {
        while (!IsUnused)
        {
            await TryReconcileAsync(isStarting: false, cancellationToken);
            Reconciled?.Invoke();
            await _wake.NextAsync(time.GetElapsedTime(_changedAt) < BusyDuration ? BusyInterval : IdleInterval, time, cancellationToken);
            await Task.Delay(MinInterval, time, cancellationToken);
        }
        await Task.Delay(Timeout.InfiniteTimeSpan, time, cancellationToken);
    }

    private async Task TryReconcileAsync(bool isStarting, CancellationToken cancellationToken)
    {
        string? fault;
        try
        {
            fault = await ReconcileAsync(isStarting, cancellationToken);
        }
        catch (KernelException e)
        {
            fault = e.Message;
        }
        if (fault is not null && fault != Fault)
            log.LogWarning("failed to reconcile encryption: {Reason}", fault);
        Fault = fault;
    }

    /// <param name="isStarting">The journal can't be written yet, so protection must not be reduced.</param>
    private async Task<string?> ReconcileAsync(bool isStarting, CancellationToken cancellationToken)
    {
        await ReadAsync(cancellationToken);
        var (tunnels, clusterKeys) = (projection.State.Tunnels, published.State);
        _inputs = (tunnels, clusterKeys);
        // A new journal does not know the peers that the kernel still has. Wait for the cluster's keys, or the plan would remove those peers.
        if (Applied.Keys.IsEmpty && !Status.Sessions.IsEmpty && (clusterKeys is null || !cluster.HasSynced))
            return null;
        var planner = new EncryptionPlanner(node.Vteps, tunnels, handshakes);
        DetectInterruption(planner);
        var mode = modes.Select(Applied, Status, !keys.Keys.IsEmpty, clusterKeys);
        mode = isStarting && Applied.Mode > mode ? Applied.Mode : mode;
        if (mode == EncryptionMode.Off)
            handshakes.InvalidateHandshakes();
        await keys.UpdateAsync(mode, clusterKeys, cancellationToken);
        var plan = planner.Plan(Applied, mode, [.. keys.Keys.Select(key => key.Key)], clusterKeys, Status);
        if (!isStarting && await journal.WriteDowngradesAsync(plan) is { } writeFault)
            return $"an encryption change can't be journalled, so the previous state stays in effect: {writeFault}";
        var fault = await ApplyAsync(plan, planner, cancellationToken);
        if (isStarting)
            return fault;
        AcceptedKeys = mode == EncryptionMode.Off ? [] : [.. plan.Keys.Where(key => Status.Keys.Contains(key.PublicKey))];
        var journalFault = await journal.WriteAsync(Applied);
        return fault ?? keys.Fault ?? (journalFault is null ? null : $"an encryption change can't be journalled: {journalFault}");
    }

    private async Task ReadAsync(CancellationToken cancellationToken)
    {
        var before = Status;
        Status = await wireGuard.ReadAsync(cancellationToken);
        // The kernel's counters begin again whenever the rules are replaced, as each new agent does.
        if (!ReferenceEquals(before, WireGuardStatus.None))
        {
            PlaintextDrops = (PlaintextDrops.Received + Increase(before.PlaintextDrops.Received, Status.PlaintextDrops.Received),
                PlaintextDrops.Sent + Increase(before.PlaintextDrops.Sent, Status.PlaintextDrops.Sent));
        }
        handshakes.Observe(Status);
        firewall.Observe(Status.Firewall);

        static long Increase(long from, long to) => to >= from ? to - from : to;
    }

    private void DetectInterruption(EncryptionPlanner planner)
    {
        if (_checkedAt is not { } since)
            return;
        NodeName[] exposed = [.. Applied.ByPeer.Values.Where(p => p.Session is not null && !planner.IsProtected(p.Peer, Status)).Select(p => p.Peer)];
        if (Applied.Mode == EncryptionMode.Strict && !Status.IsStrict)
        {
            journal.QueueInterruption(Status switch
            {
                { HasStrictRules: true } => "the routes of strict mode were missing, and only nftables kept plaintext from leaving",
                { HasStrictRoutes: true } => "the nftables rules of strict mode were missing, and only the routes and the bridge refused plaintext",
                _ => "the nftables rules and the routes of strict mode were missing, so plaintext could leave",
            }, since, []);
        }
        if (exposed.Length > 0 && !Status.HasStrictRules && (Applied.Mode != EncryptionMode.Strict || Status.HasStrictRoutes))
            journal.QueueInterruption("tunnel packets bypassed WireGuard, so plaintext could leave", since, exposed);
    }

    private async Task<string?> ApplyAsync(EncryptionState plan, EncryptionPlanner planner, CancellationToken cancellationToken)
    {
        var (fault, began) = ((string?)null, time.GetUtcNow());
        Sessions = planner.SessionsOf(plan);
        // Strict mode must not cut the node off if a wrong range contains the API server or another node.
        var pods = CidrSets.Subtract(projection.State.Bridge.Configured?.ClusterCidrs ?? node.Options.ClusterCidrs,
            projection.State.Tunnels.Values.SelectMany(peer => peer.Vteps).Concat(gateway.ControlPlane));
        ImmutableArray<string> changes = [];
        try
        {
            changes = await wireGuard.ApplyAsync(new WireGuardSetup(keys.Keys, Sessions, plan.Mode == EncryptionMode.Strict, pods), cancellationToken);
        }
        catch (KernelException e)
        {
            fault = e.Message;
        }
        foreach (var change in changes)
            log.LogInformation("configured encryption: {Change}", change);
        if (!changes.IsEmpty)
            _changedAt = time.GetTimestamp();
        // Assume that the plan is in effect even if the next read fails: the kernel may no longer have the previous state's protection.
        var previous = Applied;
        Applied = plan.WithoutSessions(peer => previous.SessionWith(peer) is null) with { Mode = plan.Mode < previous.Mode ? plan.Mode : previous.Mode };
        if (fault is not null || !changes.IsEmpty)
            await ReadAsync(cancellationToken);
        var mode = plan.Mode == EncryptionMode.Strict && !Status.IsStrict ? EncryptionMode.On : plan.Mode;
        (Applied, _checkedAt) = (plan.WithoutSessions(peer => !planner.IsProtected(peer, Status)) with { Mode = mode }, began);
        Misrouted = [.. Applied.ByPeer.Values.Where(p => p.Session is not null && !planner.IsRouted(p.Peer, Status)).Select(p => p.Peer)];
        journal.TrackMode(mode);
        if (mode != previous.Mode)
            log.LogInformation("encryption is {Mode} now", EnumNames.Of(mode));
        return fault;
    }
}
