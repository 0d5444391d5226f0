using System.Text.Json;

namespace Fabric.Kubernetes;

/// <summary>A partial update of an object.</summary>
/// <param name="Body">UTF-8 JSON in the form that the patch's type prescribes.</param>
public abstract record ApiPatch(ReadOnlyMemory<byte> Body, string ContentType)
{
    /// <summary>RFC 6902: operations in order, all or none.</summary>
    public sealed record JsonPatchOperations(ReadOnlyMemory<byte> Body) : ApiPatch(Body, "application/json-patch+json");

    /// <summary>RFC 7396: the given fields are merged, and null removes a field. Lists are replaced.</summary>
    public sealed record Merge(ReadOnlyMemory<byte> Body) : ApiPatch(Body, "application/merge-patch+json")
    {
        /// <summary>Changes metadata alone. With a resourceVersion, it applies only to that version.</summary>
        public static Merge Of(ObjectMeta metadata) =>
            new(JsonSerializer.SerializeToUtf8Bytes(new MetadataPatch(metadata), KubernetesJson.Default.MetadataPatch));
    }

    /// <summary>
    /// A strategic merge patch (built-in kinds only). Lists with a merge key, such as conditions and addresses, are merged. A Node's taints have no
    /// merge key, so they are replaced.
    /// </summary>
    public sealed record StrategicMergePatch(ReadOnlyMemory<byte> Body) : ApiPatch(Body, "application/strategic-merge-patch+json");

    /// <summary>Server-side apply: creates the object, or sets the given fields, which then belong to the field manager.</summary>
    /// <param name="FieldManager">The owner's name.</param>
    /// <param name="Force">Whether to take over fields that another owner has set. Otherwise such a field is a conflict.</param>
    public sealed record Apply(ReadOnlyMemory<byte> Body, string FieldManager, bool Force)
        : ApiPatch(Body, "application/apply-patch+yaml");
}

/// <summary>What the object must match to be deleted. Otherwise the deletion is a conflict.</summary>
public sealed record DeletePreconditions(string? Uid = null, string? ResourceVersion = null);

/// <summary>The body of <see cref="ApiPatch.Merge.Of"/>.</summary>
internal sealed record MetadataPatch(ObjectMeta Metadata);
