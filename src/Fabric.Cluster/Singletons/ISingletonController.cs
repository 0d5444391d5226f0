namespace Fabric.Cluster;

/// <summary>A feature's decisions for the whole cluster. An instance serves one term of the node that holds the singleton lease, on its event loop.</summary>
public interface ISingletonController
{
    /// <summary>Follows the controller's inputs until cancelled, and raises <see cref="SingletonTerm.Changed"/>, which starts a round.</summary>
    Task WatchAsync(CancellationToken cancellationToken);

    /// <summary>Its step of a round, after members, pod CIDRs and the default mesh are up to date. It must be idempotent.</summary>
    /// <returns>When to run again although nothing has changed; null if there is no need.</returns>
    Task<TimeSpan?> ReconcileAsync(CancellationToken cancellationToken);
}

public delegate ISingletonController SingletonControllerFactory(SingletonTerm term);
