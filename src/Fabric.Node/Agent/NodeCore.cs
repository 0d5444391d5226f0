using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Node.Agent;

/// <summary>
/// Runs the node's control plane: recovers its state, then runs the reconcilers and the features. The kernel, Open vSwitch and the clock are injected, so the
/// simulation runs the same class.
/// </summary>
/// <remarks>Created and used on one event loop.</remarks>
/// <param name="isBootConfirmed">
/// Whether the cluster store has confirmed the pod CIDRs since the boot. If null, any earlier start since the boot counts as confirmed, even one that
/// crashed before the confirmation.
/// </param>
internal sealed class NodeCore(
    NodeParameters node, NodeProjection projection, NodeReconcilers reconcilers, JournalMaintenance journal, JournalRebuilder rebuilder,
    Recovery recovery, PodCidrReconciler podCidrs, AgentReadiness readiness, IEnumerable<IAgentPart> parts, TimeProvider time, ILogger<NodeCore> log,
    JournalHealth health, BootConfirmed? isBootConfirmed = null)
{
    private static readonly TimeSpan OrphanCheckInterval = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan CompactionInterval = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan JournalProbeInterval = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan SyncPollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Leaves time to stop within the ten seconds that nodes commonly give their critical pods at shutdown.</summary>
    private static readonly TimeSpan PrepareStopTimeout = TimeSpan.FromSeconds(6);

    /// <summary>Replays the journal once. All other components depend on the resulting state.</summary>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    /// <exception cref="AgentException">The journal holds an event that only a newer version knows.</exception>
    public static async Task<NodeProjection> ReplayJournalAsync(INodeJournal journal, TimeProvider time, CancellationToken cancellationToken)
    {
        var projection = new NodeProjection(journal, NodeEvents.Catalog, new HlcClock(time, default), AgentFeature.AllCauses);
        await projection.LoadAsync(cancellationToken);
        return projection.StopReason is { } stopReason
            ? throw new AgentException($"{stopReason}; install the version that wrote it, or a newer one")
            : projection;
    }

    /// <summary>Lets each agent component load its state. Call it before <see cref="RunAsync"/>.</summary>
    public async Task LoadAsync(CancellationToken cancellationToken)
    {
        health.MayLackPods = true;
        foreach (var part in parts)
            await part.LoadAsync(cancellationToken);
    }

    /// <summary>Recovers, then reconciles and runs the agent's components until cancelled.</summary>
    /// <param name="replaced">The event that records the journal's replacement; null if it was not replaced.</param>
    /// <param name="onRecovered">Called once recovery no longer blocks ADD.</param>
    public async Task RunAsync(NodeEvent.JournalReplaced? replaced, Action onRecovered, CancellationToken cancellationToken)
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var recoveryDone = new TaskCompletionSource();
        await using var registration = stopping.Token.UnsafeRegister(_ => recoveryDone.TrySetCanceled(stopping.Token), null);
        await TaskGroup.RunAsync([RecoverAndReconcileAsync(replaced, Recovered, stopping.Token), .. parts.Select(RunPartAsync)], stopping);

        void Recovered()
        {
            recoveryDone.TrySetResult();
            onRecovered();
        }

        async Task RunPartAsync(IAgentPart part)
        {
            if (!part.StartsBeforeRecovery)
                await recoveryDone.Task;
            await part.RunAsync(stopping.Token);
        }
    }

    /// <summary>Lets the components finish urgent work. Call it before cancelling <see cref="RunAsync"/>.</summary>
    public async Task PrepareStopAsync()
    {
        using var timeout = new CancellationTokenSource(PrepareStopTimeout, time);
        try
        {
            foreach (var part in readiness.HasRecovered ? parts : [])
                await part.PrepareStopAsync(timeout.Token);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            log.LogWarning("the agent stops with unfinished work after {Seconds} s; its next start completes it", PrepareStopTimeout.TotalSeconds);
        }
    }

    private async Task RecoverAndReconcileAsync(NodeEvent.JournalReplaced? replaced, Action onRecovered, CancellationToken cancellationToken)
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        // A node that has never run needs no confirmation: it gets its pod CIDRs from the store anyway.
        var hasRunBefore = projection.State.Agent is not null;
        var newBoot = projection.State.Agent is { } before && before.BootId != node.BootId;
        var projectionTask = projection.RunAsync(stopping.Token);
        var started = await journal.RecordStartAsync(newBoot, stopping.Token);
        if (replaced is not null)
            journal.Record(replaced);
        var hasImported = await rebuilder.RunAsync(stopping.Token) > 0;
        health.MayLackPods = false;
        if (hasImported)
            ClusterChangeGuard.ThrowIfRenamed(node, projection.State);
        readiness.NeedsCidrConfirmation = (hasRunBefore || hasImported) && !(isBootConfirmed?.Invoke() ?? !newBoot);
        await recovery.RunAsync(node.BootId, started, stopping.Token);
        // The journalled pod CIDRs stay valid until the cluster changes them, so pods can be attached while the store is unavailable.
        if (!projection.State.PodCidrs.IsEmpty)
            await podCidrs.AdoptAsync(projection.State.PodCidrs, CorrelationId.None, started);
        // A journal that has pods but no flows was rebuilt by an agent that did not get this far.
        readiness.AwaitsRebuild = hasImported || projection.State.Flows.Programmed.IsEmpty && HasRunningPods();
        readiness.HasRecovered = true;
        onRecovered();
        if (readiness.AwaitsRebuild)
            await WaitForSyncAsync(stopping.Token);
        readiness.AwaitsRebuild = false;
        await TaskGroup.RunAsync(
            [
                projectionTask,
                .. reconcilers.StartAll(stopping.Token),
                RunPeriodicallyAsync("probing the journal", JournalProbeInterval, () => RetryJournalAsync(stopping.Token), stopping.Token),
                RunPeriodicallyAsync("detecting orphaned attachments", OrphanCheckInterval, () => recovery.DetectOrphansAsync(stopping.Token), stopping.Token),
                RunPeriodicallyAsync("compacting the journal", CompactionInterval,
                    () => journal.CompactAsync(node.Options.JournalRetention, stopping.Token), stopping.Token),
            ], stopping);
    }

    private async Task RunPeriodicallyAsync(string operation, TimeSpan interval, Func<Task> work, CancellationToken cancellationToken)
    {
        while (true)
        {
            await Task.Delay(interval, time, cancellationToken);
            try
            {
                await work();
            }
            catch (Exception e) when (e is KernelException or JournalException { IsDamage: false })
            {
                log.LogWarning("{Operation} failed, and runs again in {Seconds} s: {Reason}", operation, interval.TotalSeconds, e.Message);
            }
        }
    }

    private bool HasRunningPods() => projection.State.Ports.Values.Any(port => port.Stage == PortStage.Ready && port.Request!.BootId == node.BootId);

    /// <summary>Waits for the components' initial sync. Reconciling from a rebuilt journal before that would remove the pods' policies and tunnels.</summary>
    private async Task WaitForSyncAsync(CancellationToken cancellationToken)
    {
        while (!parts.All(part => part.HasSynced))
            await Task.Delay(SyncPollInterval, time, cancellationToken);
    }

    private async Task RetryJournalAsync(CancellationToken cancellationToken)
    {
        await journal.ProbeAsync(cancellationToken);
        await podCidrs.FinishAdoptionAsync();
    }
}

/// <summary>Whether the cluster store has confirmed this node's pod CIDRs since the host booted.</summary>
internal delegate bool BootConfirmed();
