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
        // Requeue even after a success: the next reconcile pass clears the mesh fault that this pass has reported.
        return term.RetryIfFailed(await mesh.AskAsync(term.Settings.Meshes[0] with { ReplacesSettings = true }, cancellationToken)) ?? LeaderTerm.RetryAfter;
    }
}
