using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>A cluster's objects, in the form in which the API gives them. Nobody changes an object that is in here.</summary>
internal sealed class ApiObjects
{
    private readonly ILookup<string, JsonObject> _byKind;
    private readonly Lazy<ImmutableArray<PodInterface>> _interfaces;

    public ApiObjects(IEnumerable<JsonObject> objects)
    {
        All = [.. objects];
        _byKind = All.ToLookup(o => o.Text("kind")!);
        _interfaces = new Lazy<ImmutableArray<PodInterface>>(() => [.. PodSight.InterfacesOf(this)]);
    }

    public ImmutableArray<JsonObject> All { get; }

    /// <summary>Those of the pods that run.</summary>
    public ImmutableArray<PodInterface> Interfaces => _interfaces.Value;

    public IEnumerable<JsonObject> Of(string kind) => _byKind[kind];

    public JsonObject Namespace(string? name) => Of("Namespace").Single(n => n.Name() == name);

    /// <summary>The objects with this one, in place of the one that has the same kind, namespace and name.</summary>
    public ApiObjects With(JsonObject added) => new([.. Without(added).All, added]);

    public ApiObjects Without(JsonObject removed) => new(All.Where(o => o.Key() != removed.Key()));
}

/// <summary>Short words for the fields that every object has.</summary>
internal static class ApiObjectFields
{
    public static string? Text(this JsonNode? node, string field) => node?[field]?.GetValue<string>();

    public static string Name(this JsonNode node) => node["metadata"].Text("name")!;

    public static string? Namespace(this JsonNode node) => node["metadata"].Text("namespace");

    public static JsonNode? Labels(this JsonNode node) => node["metadata"]?["labels"];

    public static string? Annotation(this JsonNode node, string name) => node["metadata"]?["annotations"].Text(name);

    /// <summary><c>Pod shop/web-0</c>.</summary>
    public static string Key(this JsonNode node) => $"{node.Text("kind")} {(node.Namespace() is { } ns ? $"{ns}/" : "")}{node.Name()}";

    /// <summary>A list's items; a missing list has none.</summary>
    public static IEnumerable<JsonNode> Items(this JsonNode? node, string field) => (node?[field] as JsonArray)?.Select(item => item!) ?? [];
}
