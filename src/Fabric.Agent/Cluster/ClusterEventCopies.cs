using System.Text.Json;
using Fabric.Actors;
using Fabric.Datapath;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>Copies cluster events into the node's journal before they are acted on, each at most once.</summary>
/// <remarks>
/// After a restart without the store, the copies provide the mesh. They also provide the cluster's history, as far back as this node's journal reaches.
/// </remarks>
public sealed class ClusterEventCopies(IEntityHost host, NodeFold fold, AgentLog log)
{
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(30);

    public async Task CopyAsync(EventEnvelope envelope)
    {
        if (fold.State.Observed.GetValueOrDefault(envelope.Stream) >= envelope.SequenceNr)
            return;
        using var payload = JsonDocument.Parse(envelope.Payload);
        var copy = new ClusterEventObserved(
            envelope.Stream, envelope.SequenceNr, envelope.Manifest, envelope.Hlc, payload.RootElement.Clone(),
            envelope.Event!.Describe());
        var context = new AskContext(envelope.Correlation, AskTimeout, envelope.Causation, envelope.ObjectRef);
        var answer = await host.AskAsync(ClusterObserver.Id(envelope.Stream), new ClusterObserver.Observe(copy), context);
        if (answer is AskResult.Unavailable unavailable)
            log.Warn($"{envelope.Stream} #{envelope.SequenceNr} is acted on without a copy in the journal: {unavailable.Reason}");
    }
}
