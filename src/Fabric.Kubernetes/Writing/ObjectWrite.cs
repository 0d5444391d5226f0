using System.Text;
using System.Text.Json.Nodes;
using Fabric.Messages;

namespace Fabric.Kubernetes;

/// <summary>A request for an <see cref="ObjectWriter"/>. It must be harmless if it is repeated, or if the object has changed or was recreated.</summary>
/// <param name="Version">The resourceVersion that the write is conditional on, or else the object's uid; null if the write creates the object.</param>
/// <param name="Content">Equal for writes that have the same effect on that version. It leaves out timestamps.</param>
/// <param name="SendAsync">Builds the request only when it is sent, because a backlog is planned again in each pass.</param>
public sealed record ObjectWrite(string Kind, ObjectKey Object, string? Version, object Content, Func<IKubernetesApi, CancellationToken, Task> SendAsync)
{
    /// <summary>Separates an object's independent writes, such as an Event from the status.</summary>
    public string Part { get; init; } = "";

    /// <summary>How long the write must have been needed before it is sent.</summary>
    public TimeSpan Delay { get; init; }

    /// <summary>Merges fields into the status of the version that was read.</summary>
    public static ObjectWrite Status<T>(ResourceKind<T> kind, T read, object content, Func<JsonObject> fields)
        where T : class, IApiObject =>
        Patch(kind, read, content, "status", () => StatusPatch.Patch(StatusPatch.Serialize(read.Metadata.ResourceVersion!, fields())));

    /// <summary>Merges fields into the metadata of the version that was read.</summary>
    public static ObjectWrite Metadata<T>(ResourceKind<T> kind, T read, ObjectMeta fields)
        where T : class, IApiObject
    {
        var patch = ApiPatch.Merge.Of(fields with { ResourceVersion = read.Metadata.ResourceVersion });
        return Patch(kind, read, Encoding.UTF8.GetString(patch.Body.Span), null, () => patch);
    }

    /// <summary>Adds a finalizer that the object lacks, or removes one that it has.</summary>
    public static ObjectWrite Finalizer<T>(ResourceKind<T> kind, T read, string finalizer, bool isSet)
        where T : class, IApiObject => Patch(kind, read, (finalizer, isSet), null, () =>
        {
            var others = (read.Metadata.Finalizers ?? []).Remove(finalizer);
            return ApiPatch.Merge.Of(new ObjectMeta(ResourceVersion: read.Metadata.ResourceVersion, Finalizers: isSet ? others.Add(finalizer) : others));
        });

    public static ObjectWrite Create<T>(ResourceKind<T> kind, T newObject)
        where T : class, IApiObject => new(kind.Kind, ObjectKey.Of(newObject), null, nameof(Create), (api, token) => api.CreateAsync(kind, newObject, token));

    /// <summary>Deletes the version that was read.</summary>
    public static ObjectWrite Delete<T>(ResourceKind<T> kind, T read)
        where T : class, IApiObject
    {
        var meta = read.Metadata;
        return new(kind.Kind, ObjectKey.Of(read), meta.ResourceVersion, nameof(Delete),
            (api, token) => api.DeleteAsync(kind, meta.Namespace, meta.Name!, new DeletePreconditions(meta.Uid, meta.ResourceVersion), token));
    }

    /// <summary>An Event that says what is wrong with an object.</summary>
    /// <param name="node">The Event's source.</param>
    public static ObjectWrite Warning(NodeName node, InvolvedObject involved, string reason, string text, TimeProvider time) =>
        new(involved.Kind, new ObjectKey(involved.Namespace, involved.Name), involved.Uid, text,
            (api, token) => WarningEvents.WriteAsync(api, node, involved, reason, text, time.GetUtcNow(), token)) { Part = reason };

    private static ObjectWrite Patch<T>(ResourceKind<T> kind, T read, object content, string? subresource, Func<ApiPatch> build)
        where T : class, IApiObject => new(kind.Kind, ObjectKey.Of(read), read.Metadata.ResourceVersion, content,
            (api, token) => api.PatchAsync(kind, read.Metadata.Namespace, read.Metadata.Name!, build(), subresource, token));
}
