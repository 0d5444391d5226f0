using System.Text.Json.Nodes;

namespace Fabric.Cilium;

/// <summary>An object to apply. Its fields are written in their order.</summary>
internal sealed record ConvertedObject(SourceObject Source, string Kind, string? Namespace, string Name, JsonObject Json);

/// <summary>Collects what the converters produce.</summary>
internal sealed class ConversionOutput
{
    private const string ApiVersion = "fabric.cni.dev/v1alpha1";

    private readonly List<ConvertedObject> _objects = [];
    private readonly List<Note> _notes = [];
    private readonly HashSet<(string Kind, string? Namespace, string Name)> _names = [];
    private readonly HashSet<Note> _distinctNotes = [];

    /// <summary>Values for Fabric's chart.</summary>
    public JsonObject Values { get; } = [];

    public IReadOnlyList<ConvertedObject> Objects => _objects;

    public IReadOnlyList<Note> Notes => _notes;

    /// <summary>Adds an object in the source's namespace. Null fields of the spec are dropped, at any depth.</summary>
    /// <param name="name">By default the source's. If another object of the kind has it, a number is appended.</param>
    /// <returns>The whole object, so that the caller can add labels or annotations to its metadata.</returns>
    public ConvertedObject Add(SourceObject source, string kind, JsonObject spec, string? name = null, string apiVersion = ApiVersion)
    {
        var wanted = name ?? source.Name;
        var unique = Enumerable.Range(1, _objects.Count + 1).Select(number => number == 1 ? wanted : $"{wanted}-{number}")
            .First(candidate => _names.Add((kind, source.Namespace, candidate)));
        var json = new JsonObject
        {
            ["apiVersion"] = apiVersion, ["kind"] = kind, ["metadata"] = new JsonObject { ["name"] = unique, ["namespace"] = source.Namespace },
            ["spec"] = spec,
        };
        RemoveNulls(json);
        _objects.Add(new ConvertedObject(source, kind, source.Namespace, unique, json));
        return _objects[^1];
    }

    /// <summary>Adds a note, unless it is there already.</summary>
    public void Note(NoteKind kind, SourceObject? source, string? field, string reason, string? remedy = null)
    {
        var note = new Note(kind, source, field, reason, remedy);
        if (_distinctNotes.Add(note))
            _notes.Add(note);
    }

    /// <summary>Sets a Helm value.</summary>
    /// <param name="path">Such as <c>bgp.enabled</c>.</param>
    public void SetValue(string path, JsonNode value)
    {
        var names = path.Split('.');
        var parent = names[..^1].Aggregate(Values, (fields, name) => (fields[name] ??= new JsonObject()).AsObject());
        parent[names[^1]] = value;
    }

    private static void RemoveNulls(JsonNode? node)
    {
        if (node is JsonObject fields)
        {
            foreach (var name in fields.Where(field => field.Value is null).Select(field => field.Key).ToList())
                fields.Remove(name);
        }
        foreach (var child in node switch { JsonObject o => o.Select(field => field.Value), JsonArray items => items, _ => [] })
            RemoveNulls(child);
    }
}
