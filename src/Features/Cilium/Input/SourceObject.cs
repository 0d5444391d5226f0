using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>An object that was read from the cluster or from a file.</summary>
/// <param name="Namespace">Null if the kind is cluster-scoped, or if the file names none.</param>
/// <param name="File">Null for an object of the cluster.</param>
internal sealed record SourceObject(string Kind, string? Namespace, string Name, JsonElement Json, string? File = null)
{
    /// <summary>The spec; an undefined element, which has no fields, if there is none.</summary>
    public JsonElement Spec => Json.At("spec") ?? default;

    public ImmutableSortedDictionary<string, string> Labels => Metadata("labels");

    public ImmutableSortedDictionary<string, string> Annotations => Metadata("annotations");

    public override string ToString() => Name is "" ? Kind : Namespace is null ? $"{Kind} {Name}" : $"{Kind} {Namespace}/{Name}";

    private ImmutableSortedDictionary<string, string> Metadata(string field) => ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal)
        .SetItems(Json.FieldsAt("metadata", field).Select(entry => KeyValuePair.Create(entry.Name, entry.Value.ToString())));
}
