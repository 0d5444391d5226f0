namespace Fabric.Kubernetes;

/// <summary>An informer that gets its objects from a <see cref="SharedWatch{T}"/>, and keeps its own projection of them.</summary>
/// <param name="transform">Projects an object to the value that is cached. Null leaves the object out, as if it were deleted.</param>
public sealed class SharedInformer<T, TCached>(SharedWatch<T> watch, Func<T, TCached?> transform)
    : ObjectCache<TCached>(watch.Kind.Kind), IWatchSubscriber<T>
    where T : class, IApiObject
    where TCached : class
{
    /// <summary>The objects that it needs. It gets all others too while another informer needs them.</summary>
    public ObjectQuery Query { get; init; } = ObjectQuery.All;

    /// <summary>Follows the objects until cancelled. Call it once.</summary>
    /// <exception cref="OperationCanceledException">Cancelled.</exception>
    public Task RunAsync(CancellationToken cancellationToken) => watch.FeedAsync(this, cancellationToken);

    object? IWatchSubscriber<T>.Project(T source) => transform(source);

    void IWatchSubscriber<T>.Apply(ObjectKey key, object? projection)
    {
        if (projection is TCached value)
            Set(key, value);
        else if (Objects.ContainsKey(key))
            Remove(key);
    }

    void IWatchSubscriber<T>.SetStatus(bool hasSynced, KubernetesException? fault)
    {
        var hasChanged = hasSynced != HasSynced || fault?.Fault != Fault?.Fault;
        (HasSynced, Fault) = (hasSynced, fault);
        if (hasChanged)
            Changed.Raise();
    }
}

/// <summary>A <see cref="SharedInformer{T, TCached}"/> without the type of its projection.</summary>
internal interface IWatchSubscriber<in T>
{
    ObjectQuery Query { get; }

    bool HasSynced { get; }

    object? Project(T source);

    /// <param name="projection">Null removes the object.</param>
    void Apply(ObjectKey key, object? projection);

    void SetStatus(bool hasSynced, KubernetesException? fault);
}
