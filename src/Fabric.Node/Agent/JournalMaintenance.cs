using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Node.Agent;

/// <summary>Records the agent's start and stop in the journal, compacts the journal, and probes it after a failed write.</summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class JournalMaintenance(
    NodeParameters node, AgentIdentity identity, NodeProjection projection, EntityHost host, JournalHealth health, TimeProvider time,
    ILogger<JournalMaintenance> log)
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(1);

    private RetentionClock? _clock;

    public void Record(NodeEvent e) =>
        host.Tell(AgentLifecycle.Id(node.Options.NodeName), new AgentLifecycle.Record(e), CorrelationId.None);

    /// <summary>
    /// Journals the agent's start before recovery, whose events name it as their cause. An unresponsive disk delays this only briefly.
    /// </summary>
    /// <returns>The start's event; null if the journal could not be written in time.</returns>
    public async Task<Causation?> RecordStartAsync(bool newBoot, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(StartTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        var start = new NodeEvent.AgentStarted(
            node.Options.NodeName, node.NodeUid, identity.Incarnation, node.Version, node.BootId, newBoot)
        {
            DatesPodsSince = projection.State.Agent?.DatesPodsSince ?? time.GetUtcNow(),
        };
        await host.AskAsync(AgentLifecycle.Id(start.Node), new AgentLifecycle.Record(start), new AskContext(CorrelationId.None, StartTimeout));
        try
        {
            await projection.WhenAppliedAsync(projection.Journal.LastOrdering, linked.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // The start is journalled later.
            return null;
        }
        return projection.State.Agent?.Incarnation == identity.Incarnation ? projection.Origins.ResyncCause.Causation : null;
    }

    /// <summary>Journals the shutdown, and stores a snapshot to speed up the next start.</summary>
    public async Task RecordStopAsync(string reason)
    {
        await host.AskAsync(AgentLifecycle.Id(node.Options.NodeName), new AgentLifecycle.Record(new NodeEvent.AgentStopped(reason)),
            new AskContext(CorrelationId.None, TimeSpan.FromSeconds(2)));
        try
        {
            await projection.SaveSnapshotAsync(CancellationToken.None);
        }
        catch (JournalException e)
        {
            log.LogWarning("no snapshot was saved at shutdown, so the next start replays more events: {Reason}", e.Message);
        }
    }

    /// <summary>Drops the journal's oldest events that exceed the retention, but none that the node state's snapshot does not cover yet.</summary>
    /// <exception cref="JournalException">The journal can't be written.</exception>
    public async Task<CompactionReport> CompactAsync(Retention retention, CancellationToken cancellationToken)
    {
        await projection.SaveSnapshotAsync(cancellationToken);
        _clock ??= RetentionClock.Resume(time, await projection.Journal.ReadExtentAsync(cancellationToken));
        var report = await projection.Journal.CompactAsync(
            retention, projection.SnapshotOrdering, ReferencedTextIds.Of(projection.State), _clock.Read().Earliest, cancellationToken);
        // Events that no snapshot of their stream covers can't be dropped. Start the idle stream's actor, which saves a snapshot when it passivates.
        if (report.BlockingStream is { } blockingStream && host.IsRegistered(blockingStream))
            host.Activate(blockingStream);
        if (report.DroppedEvents > 0 || report.RetainedEvents > 0)
            log.LogInformation("journal compacted: {Summary}", report.Describe());
        return report;
    }

    /// <summary>
    /// Probes the journal after a failed write. A node that refuses ADD writes nothing else, so it would otherwise never detect that the journal is writable
    /// again.
    /// </summary>
    /// <exception cref="JournalException">The file is damaged and must be replaced, even if some operations still succeed.</exception>
    public async Task ProbeAsync(CancellationToken cancellationToken)
    {
        if (health.Damage is { } damage)
            throw new JournalException(damage.Operation, damage.Reason, isTransient: false, damage) { IsDamage = true, File = damage.File };
        if (health.Fault is null)
            return;
        try
        {
            await projection.SaveSnapshotAsync(cancellationToken);
            health.WriteSucceeded();
        }
        catch (JournalException e) when (!e.IsDamage)
        {
            // It still fails. The failure was reported when it began.
            health.WriteFailed(e.Message);
        }
    }
}
