using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.IpPools.Agent;

/// <summary>Writes finalizers and statuses outside the leader's reconcile passes, which must not wait for the API server.</summary>
/// <remarks>Each write applies only to the version that was read. After a conflict, the watch delivers the newer one for the next pass.</remarks>
internal sealed class ObjectWriter(IKubernetesApi api, TimeProvider time, ILogger log)
{
    public const string Finalizer = "fabric.cni.dev/ip-protection";

    private readonly AsyncSignal _wake = new();
    private readonly HashSet<Change> _done = [];
    private List<(Change Change, Func<CancellationToken, Task> Write)> _planned = [], _pending = [];

    public static bool HasFinalizer(IApiObject o) => o.Metadata.Finalizers?.Contains(Finalizer) == true;

    /// <summary>Replaces the pending writes with those that were planned since the last call.</summary>
    public void Commit()
    {
        (_pending, _planned) = (_planned, []);
        _done.IntersectWith(_pending.Select(write => write.Change));
        _wake.Set();
    }

    public void SetFinalizer<T>(ResourceKind<T> kind, T o, bool isSet)
        where T : class, IApiObject
    {
        if (HasFinalizer(o) == isSet)
            return;
        var others = (o.Metadata.Finalizers ?? []).Remove(Finalizer);
        SetMetadata(kind, o, new ObjectMeta(Finalizers: isSet ? others.Add(Finalizer) : others));
    }

    /// <param name="metadata">The fields to merge. The same version of an object gets equal fields only once.</param>
    public void SetMetadata<T>(ResourceKind<T> kind, T o, ObjectMeta metadata)
        where T : class, IApiObject
    {
        var patch = ApiPatch.Merge.Of(metadata with { ResourceVersion = o.Metadata.ResourceVersion });
        Plan(kind, o, Encoding.UTF8.GetString(patch.Body.Span), token => api.PatchAsync(kind, o.Metadata.Namespace, o.Metadata.Name!, patch, null, token));
    }

    public void SetStatus<T>(ResourceKind<T> kind, T o, ImmutableArray<ObjectCondition>? conditions, ReadyCondition ready, JsonObject status)
        where T : class, IApiObject => Plan(kind, o, (ready, status.ToJsonString()), token =>
        {
            var fullStatus = status.DeepClone().AsObject();
            fullStatus["observedGeneration"] = o.Metadata.Generation;
            fullStatus["conditions"] = StatusPatch.WithReadyCondition(conditions ?? [], ready.IsTrue, ready.Reason, ready.Message, time.GetUtcNow()).All;
            var patch = StatusPatch.Patch(StatusPatch.Serialize(o.Metadata.ResourceVersion!, fullStatus));
            return api.PatchAsync(kind, o.Metadata.Namespace, o.Metadata.Name!, patch, "status", token);
        });

    public void Create<T>(ResourceKind<T> kind, T o)
        where T : class, IApiObject => Plan(kind, o, nameof(Create), token => api.CreateAsync(kind, o, token));

    /// <summary>Lets an object be created again. It may have come and gone between two passes.</summary>
    public void OnDeleted(ResourceKind kind, ObjectKey key) => _done.Remove(new Change(kind.Kind, key, null, nameof(Create)));

    public void Delete<T>(ResourceKind<T> kind, T o)
        where T : class, IApiObject =>
        Plan(kind, o, nameof(Delete),
            token => api.DeleteAsync(kind, o.Metadata.Namespace, o.Metadata.Name!, new DeletePreconditions(o.Metadata.Uid, o.Metadata.ResourceVersion), token));

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var backoff = new Backoff(TimeSpan.FromSeconds(30));
        string? lastReason = null;
        while (true)
        {
            var failure = await WriteAsync(cancellationToken);
            if (failure is not null && failure.Reason != lastReason)
                log.LogWarning("a PodIPPool or PodIPClaim can't be updated; retrying: {Reason}", failure.Message);
            lastReason = failure?.Reason;
            if (failure is null)
            {
                backoff.Reset();
                await _wake.WaitAsync(cancellationToken);
            }
            else if (failure.IsTransient)
            {
                await Task.Delay(backoff.Next(failure.RetryAfter), time, cancellationToken);
            }
            else
            {
                // One object that is refused must not delay the others.
                await _wake.WaitAsync(backoff.Next(), time, cancellationToken);
            }
        }
    }

    private void Plan(ResourceKind kind, IApiObject o, object content, Func<CancellationToken, Task> write) =>
        _planned.Add((new Change(kind.Kind, ObjectKey.Of(o), o.Metadata.ResourceVersion, content), write));

    private async Task<KubernetesException?> WriteAsync(CancellationToken cancellationToken)
    {
        var (pending, failure) = (_pending, (KubernetesException?)null);
        foreach (var (change, write) in pending.TakeWhile(_ => pending == _pending).Where(write => !_done.Contains(write.Change)))
        {
            try
            {
                await write(cancellationToken);
                _done.Add(change);
            }
            catch (KubernetesException e)
                when (e.Fault == ApiFault.AlreadyExists || change.Version is not null && e.Fault is ApiFault.Conflict or ApiFault.NotFound)
            {
                // The watch will deliver the change.
            }
            catch (KubernetesException e)
            {
                if (e.IsTransient)
                    return e;
                failure ??= e;
            }
        }
        return failure;
    }

    /// <summary>Identifies a write, so that it is not repeated before the watch has delivered its result.</summary>
    private sealed record Change(string Kind, ObjectKey Key, string? Version, object Content);
}
