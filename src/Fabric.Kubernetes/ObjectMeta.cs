using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Kubernetes;

/// <summary>What Fabric reads and keeps of an object's metadata (Kubernetes API conventions, "Metadata").</summary>
/// <remarks>
/// These fields survive a read and a PUT of Fabric's own objects. All other objects are only patched, which preserves their remaining fields.
/// </remarks>
/// <param name="Namespace">Null: the kind is cluster-scoped.</param>
/// <param name="Uid">Assigned by the API server. A recreated object gets a new uid.</param>
/// <param name="ResourceVersion">Changes with every write. It is the precondition of a PUT, and must be null on create.</param>
/// <param name="DeletionTimestamp">Set: the object is being deleted, and waits for its finalizers.</param>
/// <param name="DeletionGracePeriodSeconds">The grace period of an object that is being deleted; 0 for a terminated Pod.</param>
public sealed record ObjectMeta(
    string? Name = null,
    string? Namespace = null,
    string? Uid = null,
    string? ResourceVersion = null,
    long? Generation = null,
    DateTimeOffset? CreationTimestamp = null,
    DateTimeOffset? DeletionTimestamp = null,
    ImmutableSortedDictionary<string, string>? Labels = null,
    ImmutableSortedDictionary<string, string>? Annotations = null,
    ImmutableArray<OwnerReference>? OwnerReferences = null,
    ImmutableArray<string>? Finalizers = null,
    long? DeletionGracePeriodSeconds = null)
{
    /// <summary>Whether a PUT removes the record of field owners, which the API server sends to every watcher.</summary>
    [JsonIgnore]
    public bool ClearsManagedFields { get; init; }

    /// <summary>The field managers that wrote the object last.</summary>
    [JsonIgnore]
    public FieldManagers? Writers { get; private init; }

    /// <summary>For the serializer. What was read is never written back, because it is incomplete.</summary>
    public FieldManagers? ManagedFields
    {
        get => ClearsManagedFields ? new FieldManagers(default, "") : null;
        init => Writers = value;
    }
}

/// <summary>An object whose deletion also deletes this one.</summary>
public sealed record OwnerReference(
    string ApiVersion, string Kind, string Name, string Uid, bool? Controller = null, bool? BlockOwnerDeletion = null);

/// <summary>An object of the Kubernetes API with the fields that Fabric needs; unknown ones are ignored when read.</summary>
public interface IApiObject
{
    ObjectMeta Metadata { get; }
}

/// <summary>An object's name within its kind, in ordinal order of namespace and name.</summary>
/// <param name="Namespace">Null: the kind is cluster-scoped.</param>
public readonly record struct ObjectKey(string? Namespace, string Name) : IComparable<ObjectKey>
{
    public static ObjectKey Of(IApiObject o) => new(o.Metadata.Namespace, o.Metadata.Name ?? "");

    public int CompareTo(ObjectKey other)
    {
        var order = string.CompareOrdinal(Namespace, other.Namespace);
        return order != 0 ? order : string.CompareOrdinal(Name, other.Name);
    }

    public override string ToString() => Namespace is null ? Name : $"{Namespace}/{Name}";
}
