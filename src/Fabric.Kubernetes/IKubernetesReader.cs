namespace Fabric.Kubernetes;

/// <summary>The read-only part of <see cref="IKubernetesApi"/>. The CLI implements it with kubectl.</summary>
public interface IKubernetesReader
{
    /// <exception cref="KubernetesException">With <see cref="ApiFault.NotFound"/>: there is no such object.</exception>
    Task<T> GetAsync<T>(ResourceKind<T> kind, string? ns, string name, CancellationToken cancellationToken)
        where T : class, IApiObject;

    /// <summary>One page of the objects, in the order of namespace and name.</summary>
    /// <param name="limit">The page size; 0 for no limit.</param>
    /// <param name="continueFrom">Null: the first page.</param>
    /// <param name="resourceVersion">
    /// Null: a consistent read. "0": whatever the server has cached, which may be stale. Another version, without a limit: the cache, at least that new.
    /// </param>
    /// <exception cref="KubernetesException">With <see cref="ApiFault.Expired"/>: begin again with the first page.</exception>
    Task<ObjectPage<T>> ListAsync<T>(ResourceKind<T> kind, ObjectQuery query, int limit, string? continueFrom, string? resourceVersion,
        CancellationToken cancellationToken)
        where T : class, IApiObject;
}
