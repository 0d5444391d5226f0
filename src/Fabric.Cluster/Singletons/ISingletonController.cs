namespace Fabric.Cluster;

/// <summary>A feature's cluster-wide controller. An instance runs on the leader's event loop, for one term.</summary>
public interface ISingletonController
{
    /// <summary>Watches the controller's inputs until cancelled, and raises <see cref="LeaderTerm.Changed"/> to trigger reconciliation.</summary>
    Task WatchAsync(CancellationToken cancellationToken);

    /// <summary>Runs in each reconciliation round, after members, pod CIDRs and the default network's tunnel mesh are up to date. Must be idempotent.</summary>
    /// <returns>The requeue delay; null to wait for the next change.</returns>
    Task<TimeSpan?> ReconcileAsync(CancellationToken cancellationToken);
}

public delegate ISingletonController SingletonControllerFactory(LeaderTerm term);
