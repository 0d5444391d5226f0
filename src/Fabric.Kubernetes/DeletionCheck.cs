using Fabric.Actors;
using Microsoft.Extensions.Logging;

namespace Fabric.Kubernetes;

/// <summary>Tells the deletion of an object from the deletion of its CustomResourceDefinition, which marks all objects of the kind for deletion.</summary>
/// <remarks>
/// In the second case it removes Fabric's finalizer, so that the definition can be applied again, and the objects count as lost rather than deleted. That needs
/// no cluster store, whose definitions are often deleted too. Use it from one event loop only.
/// </remarks>
public sealed class DeletionCheck<T>(IKubernetesApi api, ResourceKind<T> kind, string finalizer, WorkQueues queues, ILogger log)
    where T : class, IApiObject
{
    /// <summary>The deletion of a definition changes no object that is being deleted already, so only polling shows it.</summary>
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromSeconds(5);

    /// <summary>A pass reads all objects. A delay that grows with their number keeps the cost of a burst linear.</summary>
    private static readonly TimeSpan s_delayPerObject = TimeSpan.FromMicroseconds(50);

    private readonly WorkQueue _queue = queues.Create(
        new WorkQueueOptions("deletion-check") { Problem = $"deleted {kind} can't be processed; retrying", MaxBackoff = s_pollInterval }, log);

    // By uid.
    private readonly HashSet<string> _deleted = [], _lost = [];
    private long? _checkedAt;

    /// <summary>Raised when <see cref="IsDeleted"/> has become true for an object.</summary>
    public ChangeSignal Changed { get; } = new();

    /// <summary>Whether the object itself is known to be deleted.</summary>
    public bool IsDeleted(T o) => _deleted.Contains(o.Metadata.Uid!);

    /// <summary>Whether the object is marked for deletion, but must not be acted on, because its definition may be the reason.</summary>
    public bool IsUncertain(T o) => o.Metadata.DeletionTimestamp is not null && !IsDeleted(o);

    /// <summary>Checks the informer's objects until cancelled.</summary>
    public Task RunAsync<TCached>(Informer<T, TCached> informer, Func<TCached, T> objectOf, CancellationToken cancellationToken) => TaskGroup.RunAsync(group =>
    [
        _queue.RunAsync(token => ReconcileAsync(informer.Objects.Values.Select(objectOf), token), group),
        informer.Changed.SubscribeAsync(() => _queue.AddAfter(informer.Objects.Count * s_delayPerObject), group),
    ], cancellationToken);

    private async ValueTask<WorkResult> ReconcileAsync(IEnumerable<T> objects, CancellationToken cancellationToken)
    {
        var marked = objects.Where(o => o.Metadata.DeletionTimestamp is not null).ToList();
        var uids = marked.Select(o => o.Metadata.Uid!).ToHashSet(StringComparer.Ordinal);
        _deleted.IntersectWith(uids);
        _lost.IntersectWith(uids);
        var isBlocked = marked.Exists(HasFinalizer);
        var isPollDue = isBlocked && (_checkedAt is not { } checkedAt || queues.Time.GetElapsedTime(checkedAt) >= s_pollInterval);
        var hasWork = _deleted.Count + _lost.Count < marked.Count || marked.Exists(o => _lost.Contains(o.Metadata.Uid!) && HasFinalizer(o));
        try
        {
            if (isPollDue || hasWork)
                await CheckAsync(marked, cancellationToken);
            return WorkResult.RequeueAfter(isBlocked ? s_pollInterval : null);
        }
        catch (KubernetesException e)
        {
            _checkedAt = null;
            return e.ToWorkResult();
        }
    }

    private bool HasFinalizer(T o) => o.Metadata.Finalizers?.Contains(finalizer) == true;

    /// <remarks>A definition is marked before its objects, so a read that follows theirs is conclusive.</remarks>
    private async Task CheckAsync(List<T> marked, CancellationToken cancellationToken)
    {
        var isKindDeleted = await IsDefinitionDeletedAsync(cancellationToken);
        var deletedBefore = _deleted.Count;
        (isKindDeleted ? _lost : _deleted).UnionWith(marked.Select(o => o.Metadata.Uid!).Where(uid => !_lost.Contains(uid) && !_deleted.Contains(uid)));
        if (_deleted.Count > deletedBefore)
            Changed.Raise();
        foreach (var o in isKindDeleted ? marked.Where(HasFinalizer) : [])
            await RemoveFinalizerAsync(o, cancellationToken);
        _checkedAt = queues.Time.GetTimestamp();
    }

    private async Task<bool> IsDefinitionDeletedAsync(CancellationToken cancellationToken)
    {
        var byName = new ObjectQuery(FieldSelector: $"metadata.name={kind}");
        var found = await api.Background.ListAsync(CustomResourceDefinitionObject.Resource, byName, limit: 0, null, null, cancellationToken);
        return found.Items.All(definition => definition.Metadata.DeletionTimestamp is not null);
    }

    private async Task RemoveFinalizerAsync(T o, CancellationToken cancellationToken)
    {
        try
        {
            await ObjectWrite.Finalizer(kind, o, finalizer, isSet: false).SendAsync(api.Background, cancellationToken);
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.NotFound or ApiFault.Conflict)
        {
            // The watch will deliver the change.
        }
    }
}
