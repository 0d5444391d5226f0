using System.Text.Json;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Cluster;

/// <summary>Copies cluster events into the node's journal before they are acted on, each at most once.</summary>
/// <remarks>
/// If the cluster store is unavailable at a restart, the tunnel peers are restored from the copies. They also serve queries about the cluster's history.
/// </remarks>
public sealed class ClusterEventCopies(IEntityHost host, NodeProjection projection, ILogger<ClusterEventCopies> log)
{
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(30);

    public Task CopyAsync(EventEnvelope envelope) => HasCopy(envelope.Stream, envelope.SequenceNr) ? Task.CompletedTask : WriteAsync(
        new ClusterEventObserved(
            envelope.Stream, envelope.SequenceNr, envelope.Manifest, envelope.Hlc, JsonElement.Parse(envelope.Payload.Span), envelope.Event!.Describe()),
        new AskContext(envelope.Correlation, AskTimeout, envelope.Causation, envelope.ObjectRef));

    /// <summary>Copies the event saying that a stream was rebuilt from the nodes' replicas, with the new snapshot's sequence number and timestamp.</summary>
    public Task CopyAsync(PersistenceId stream, long sequenceNr, Hlc hlc, StreamRebuilt e) => HasCopy(stream, sequenceNr) ? Task.CompletedTask : WriteAsync(
        new ClusterEventObserved(
            stream, sequenceNr, ClusterEvents.Catalog.ManifestOf(e), hlc, JsonElement.Parse(ClusterEvents.Catalog.Encode(e)), e.Describe()),
        new AskContext(CorrelationId.None, AskTimeout));

    /// <summary>The position of the last copied event; null if the journal can't provide it.</summary>
    public async Task<StreamPosition?> ReadLastAsync(PersistenceId stream, CancellationToken cancellationToken)
    {
        try
        {
            var head = await projection.Journal.ReadHeadAsync(ClusterObserver.Id(stream), cancellationToken);
            await foreach (var e in projection.Journal.ReadAsync(head.Stream, head.LastSequenceNr, cancellationToken))
            {
                if (NodeEvents.Catalog.TryDecode(e.Manifest, e.Payload.Span, out var decoded) && decoded is ClusterEventObserved copy)
                    return new StreamPosition(copy.SequenceNr, copy.Hlc);
            }
        }
        catch (JournalException e) when (!e.IsDamage)
        {
            log.LogWarning("the journal's last event of {Stream} can't be compared with the cluster store: {Reason}", stream, e.Message);
        }

        return null;
    }

    private bool HasCopy(PersistenceId stream, long sequenceNr) => projection.State.Observed.GetValueOrDefault(stream) >= sequenceNr;

    private async Task WriteAsync(ClusterEventObserved copy, AskContext context)
    {
        if (await host.AskAsync(ClusterObserver.Id(copy.Source), new ClusterObserver.Observe(copy), context) is AskResult.Unavailable unavailable)
            log.LogWarning("event {Stream} #{SequenceNr} is applied, but can't be copied to the node's journal: {Reason}",
                copy.Source, copy.SequenceNr, unavailable.Reason);
    }
}
