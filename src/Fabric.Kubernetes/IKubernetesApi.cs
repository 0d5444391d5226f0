using System.Collections.Immutable;

namespace Fabric.Kubernetes;

/// <summary>The part of the Kubernetes API that Fabric needs, for any kind.</summary>
/// <remarks>
/// <para>
/// All members may be called from any thread, and fail with <see cref="KubernetesException"/>. Each ends within the implementation's deadline,
/// watches excepted. No member repeats a change by itself: after a failure that is not <see cref="KubernetesException.HadNoEffect"/> the caller
/// reads the present state.
/// </para>
/// <para>The tests in KubernetesApiContract specify the behavior; they run against a real API server too.</para>
/// </remarks>
public interface IKubernetesApi : IKubernetesReader
{
    /// <summary>The same API with a rate limit of its own. It is for writes that come in bursts, whose backlog must not delay other requests.</summary>
    IKubernetesApi Background => this;

    /// <param name="newObject">The new object. Its metadata has the name, and no resourceVersion.</param>
    /// <returns>The object as it is stored.</returns>
    Task<T> CreateAsync<T>(ResourceKind<T> kind, T newObject, CancellationToken cancellationToken)
        where T : class, IApiObject;

    /// <summary>PUT: replaces the stored object, if that is still at the given object's resourceVersion.</summary>
    /// <param name="subresource">Null, or <c>status</c> to replace only the status.</param>
    Task<T> ReplaceAsync<T>(ResourceKind<T> kind, T updated, string? subresource, CancellationToken cancellationToken)
        where T : class, IApiObject;

    /// <summary>PATCH: changes a part of the stored object.</summary>
    /// <param name="subresource">Null, or <c>status</c> to change only the status.</param>
    Task<T> PatchAsync<T>(ResourceKind<T> kind, string? ns, string name, ApiPatch patch, string? subresource,
        CancellationToken cancellationToken)
        where T : class, IApiObject;

    /// <summary>Deletes the object. It also succeeds if the object is already gone.</summary>
    /// <returns>Whether the object existed.</returns>
    Task<bool> DeleteAsync<T>(ResourceKind<T> kind, string? ns, string name, DeletePreconditions? preconditions,
        CancellationToken cancellationToken)
        where T : class, IApiObject;

    /// <summary>
    /// The changes after a version, in order, with bookmarks. The server ends each watch after some minutes, which is no failure: continue from the
    /// last version seen.
    /// </summary>
    /// <param name="resourceVersion">Of a list, an object or a bookmark.</param>
    /// <param name="onAccepted">Called when the server has accepted the request. The first event may come minutes later, or never.</param>
    /// <exception cref="KubernetesException">
    /// With <see cref="ApiFault.Expired"/>: list again. The version is too old, or etcd may have been restored, so the list may have lower versions.
    /// </exception>
    IAsyncEnumerable<WatchEvent<T>> WatchAsync<T>(ResourceKind<T> kind, ObjectQuery query, string resourceVersion, Action? onAccepted,
        CancellationToken cancellationToken)
        where T : class, IApiObject;
}

/// <summary>One page of a list (Kubernetes API concepts, "Retrieving large results sets in chunks").</summary>
/// <param name="ResourceVersion">The version of the whole list. A watch from it brings all later changes.</param>
/// <param name="Continue">The token that asks for the next page; null on the last one.</param>
public sealed record ObjectPage<T>(ImmutableArray<T> Items, string ResourceVersion, string? Continue)
{
    /// <summary>How many objects follow this page. Null on the last page, and for a query with a selector.</summary>
    public long? Remaining { get; init; }
}

/// <summary>Which objects to list or to watch.</summary>
/// <param name="Namespace">Null: all.</param>
/// <param name="LabelSelector">As in the API, for example <c>fabric.cni.dev/stream</c> or <c>a=b,c!=d</c>.</param>
/// <param name="FieldSelector">As in the API, for example <c>metadata.name=node-a</c>.</param>
public sealed record ObjectQuery(string? Namespace = null, string? LabelSelector = null, string? FieldSelector = null)
{
    public static ObjectQuery All { get; } = new();
}

/// <summary>One line of a watch (Kubernetes API concepts, "Efficient detection of changes").</summary>
public abstract record WatchEvent<T>
    where T : class, IApiObject
{
    private WatchEvent()
    {
    }

    /// <summary>The version from which a later watch continues.</summary>
    public string? Version => this switch
    {
        Upserted put => put.Object.Metadata.ResourceVersion,
        Deleted deleted => deleted.Object.Metadata.ResourceVersion,
        _ => ((Bookmark)this).ResourceVersion,
    };

    /// <summary>An object is new, has changed, or has begun to match the query.</summary>
    public sealed record Upserted(T Object, bool IsNew) : WatchEvent<T>;

    /// <summary>An object is gone, or no longer matches the query; with its last content.</summary>
    public sealed record Deleted(T Object) : WatchEvent<T>;

    /// <summary>Nothing changed up to here: a later watch may begin at this version.</summary>
    public sealed record Bookmark(string ResourceVersion) : WatchEvent<T>;
}
