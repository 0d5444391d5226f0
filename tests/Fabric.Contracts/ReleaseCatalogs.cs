using System.Text.Json.Serialization.Metadata;
using Fabric.Messages;

namespace Fabric.Contracts;

/// <summary>The catalogs of cluster events that other releases have.</summary>
public static class ReleaseCatalogs
{
    /// <summary>A later release's, which writes an event under a new manifest once its level is allowed.</summary>
    public static EventCatalog With(this EventCatalog catalog, string manifest, JsonTypeInfo json, int level) =>
        Build([.. catalog.Declarations, new EventDeclaration(manifest, json, level)]);

    /// <summary>The last release's.</summary>
    public static EventCatalog Released(this EventCatalog catalog) =>
        Build(catalog.Declarations.Where(declaration => declaration.Level <= FormatLevel.OldestWritten));

    private static EventCatalog Build(IEnumerable<EventDeclaration> declarations) =>
        declarations.Aggregate(new EventCatalog.Builder(), (builder, declaration) => builder.Add(declaration)).Build();
}
