using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Datapath.Reconcile;

namespace Fabric.Agent.Cluster;

/// <summary>Applies the leader's overlay options (type, port, VNI) to the cluster, if --confirm-change allows it or the leader is the only node.</summary>
internal sealed class OverlayChangeController(LeaderTerm term, NodeParameters node, NodeProjection projection) : ISingletonController
{
    public Task WatchAsync(CancellationToken cancellationToken) => Task.Delay(Timeout.InfiniteTimeSpan, term.Time, cancellationToken);

    public async Task<TimeSpan?> ReconcileAsync(CancellationToken cancellationToken)
    {
        var (mesh, options) = (term.Entities.Mesh(VtepMesh.Id(node.Network)), node.Options);
        if (mesh.State.Opened is not { } opened || OverlaySettings.Of(opened) == OverlaySettings.Of(options))
            return null;
        var isAlone = projection.State.Tunnels.IsEmpty && mesh.State.Joined.Keys.All(member => member == options.NodeName);
        if (!isAlone && OptionReview.OverlayFault(options, OverlaySettings.Of(opened)) is not null)
            return null;
        // Meshes[0] holds the leader's settings for the default network's tunnel mesh. The mesh's own controller has reported the differing settings as a
        // fault in this reconcile pass. Requeue even after a success, so that the next pass clears that fault.
        return term.RetryIfFailed(await mesh.AskAsync(term.Settings.Meshes[0] with { ReplacesSettings = true }, cancellationToken)) ?? LeaderTerm.RetryAfter;
    }
}
