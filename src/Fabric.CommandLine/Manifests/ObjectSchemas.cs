using System.Text.Json;
using Fabric.CommandLine.Sources;

namespace Fabric.CommandLine.Manifests;

/// <summary>A field for which the API server would refuse its object.</summary>
/// <param name="Path">Such as <c>spec.ports[0].port</c>.</param>
/// <param name="Problem">What follows the path in a sentence, such as "is missing".</param>
public sealed record FieldMistake(string Path, string Problem, string Remedy, bool IsUnknown = false)
{
    public override string ToString() => $"{Path} {Problem}: {Remedy}";
}

/// <summary>The fields of some kinds of objects, with their types.</summary>
/// <remarks>
/// A file of schemas maps the names of kinds and of shared types to types. A type is such a name, <c>string</c>, <c>integer</c>, <c>number</c>,
/// <c>boolean</c>, <c>scalar</c> or <c>any</c>, a list <c>[TYPE]</c>, a map <c>{TYPE}</c>, or fields <c>{optional: TYPE, required!: TYPE}</c>.
/// </remarks>
public sealed class ObjectSchemas
{
    public const int MaxMistakes = 10;

    private readonly Dictionary<string, JsonElement> _types;

    private ObjectSchemas(Dictionary<string, JsonElement> types) => _types = types;

    /// <summary>The kinds of Kubernetes and Fabric that the commands evaluate.</summary>
    public static ObjectSchemas Standard => field ??= new ObjectSchemas([]).With(typeof(ObjectSchemas), "standard-schemas.yaml");

    /// <summary>Adds the file of schemas that is embedded in a type's assembly.</summary>
    public ObjectSchemas With(Type owner, string resource)
    {
        using var file = new StreamReader(owner.Assembly.GetManifestResourceStream(resource)!);
        var added = YamlObjects.Read(file.ReadToEnd()).Single().Object.EnumerateObject().Select(type => KeyValuePair.Create(type.Name, type.Value));
        return new ObjectSchemas(new(_types.Concat(added)));
    }

    /// <returns>Up to <see cref="MaxMistakes"/>; none if the kind has no schema.</returns>
    public IReadOnlyList<FieldMistake> Check(string kind, JsonElement json, bool allowsUnknownFields = false)
    {
        var check = new Checker(_types, allowsUnknownFields);
        if (_types.TryGetValue(kind, out var type))
            check.Value(json, type);
        return check.Mistakes;
    }

    private sealed class Checker(Dictionary<string, JsonElement> types, bool allowsUnknownFields)
    {
        private const int MaxListedFields = 12;

        /// <summary>Each step is a field's name or a list's index. They are joined only for a mistake.</summary>
        private readonly List<(string? Name, int Index)> _path = [];

        public List<FieldMistake> Mistakes { get; } = [];

        public void Value(JsonElement value, JsonElement type)
        {
            if (value.ValueKind == JsonValueKind.Null || Mistakes.Count >= MaxMistakes)
                return;
            if (type.ValueKind == JsonValueKind.String)
                Named(value, type.GetString()!);
            else if (type.ValueKind == JsonValueKind.Array)
                List(value, type[0]);
            else if (value.ValueKind != JsonValueKind.Object)
                Add("has the wrong type", value.ValueKind == JsonValueKind.Array ? "it must have fields, not list items" : "it must have fields");
            else if (type.EnumerateObject().FirstOrDefault() is { Value.ValueKind: JsonValueKind.Null } map)
                Map(value, map.Name);
            else
                Fields(value, type);
        }

        /// <summary>Known names that differ in case, or by a few letters at one place, as most typing errors do.</summary>
        private static bool IsSimilar(string given, string known)
        {
            var (one, other) = (given.ToUpperInvariant(), known.ToUpperInvariant());
            var start = one.AsSpan().CommonPrefixLength(other);
            var end = one.Reverse().Zip(other.Reverse()).TakeWhile(pair => pair.First == pair.Second).Count();
            return start + end >= Math.Max(2, Math.Max(one.Length, other.Length) - 2);
        }

        private static string RemedyForUnknown(string name, JsonElement type)
        {
            var known = type.EnumerateObject().Select(field => field.Name.TrimEnd('!')).ToList();
            return known.Find(candidate => IsSimilar(name, candidate)) is { } similar ? $"write {similar}"
                : $"check its spelling and indentation{(known.Count is > 0 and <= MaxListedFields ? $"; the fields here are {string.Join(", ", known)}" : "")}";
        }

        private void Named(JsonElement value, string name)
        {
            var kind = value.ValueKind;
            var isScalar = kind is not (JsonValueKind.Object or JsonValueKind.Array or JsonValueKind.Null);
            var (fits, remedy) = name switch
            {
                "string" => (kind == JsonValueKind.String, isScalar ? "it must be text, so put it in quotation marks" : "it must be text"),
                "integer" => (kind == JsonValueKind.Number && value.TryGetInt64(out _), "it must be a whole number, without quotation marks"),
                "number" => (kind == JsonValueKind.Number, "it must be a number, without quotation marks"),
                "boolean" => (kind is JsonValueKind.True or JsonValueKind.False, "it must be true or false, without quotation marks"),
                "scalar" => (isScalar, "it must be a single value"),
                _ => (true, ""),
            };
            if (types.TryGetValue(name, out var type))
                Value(value, type);
            else if (!fits && kind != JsonValueKind.Null)
                Add("has the wrong type", remedy);
        }

        private void List(JsonElement value, JsonElement itemType)
        {
            if (value.ValueKind != JsonValueKind.Array)
            {
                Add("has the wrong type", "it must be a list, whose items begin with a dash");
                return;
            }
            foreach (var (index, item) in value.EnumerateArray().Index())
            {
                _path.Add((null, index));
                if (item.ValueKind == JsonValueKind.Null)
                    Add("is empty", "remove it, or give it a value");
                Value(item, itemType);
                _path.RemoveAt(_path.Count - 1);
            }
        }

        private void Map(JsonElement value, string entryType)
        {
            foreach (var entry in value.EnumerateObject())
            {
                _path.Add((entry.Name, 0));
                Named(entry.Value, entryType);
                _path.RemoveAt(_path.Count - 1);
            }
        }

        private void Fields(JsonElement value, JsonElement type)
        {
            var before = Mistakes.Count;
            foreach (var field in value.EnumerateObject().TakeWhile(_ => Mistakes.Count < MaxMistakes))
            {
                var name = field.Name;
                _path.Add((name, 0));
                if (!name.EndsWith('!') && type.TryGetProperty(name, out var fieldType) || type.TryGetProperty($"{name}!", out fieldType))
                    Value(field.Value, fieldType);
                else if (!allowsUnknownFields)
                    Add("is not a known field", RemedyForUnknown(name, type), isUnknown: true);
                _path.RemoveAt(_path.Count - 1);
            }
            // A misspelt field is missing too, which is the same mistake.
            foreach (var required in type.EnumerateObject().Select(field => field.Name).Where(name => name.EndsWith('!') && Mistakes.Count == before))
            {
                _path.Add((required[..^1], 0));
                if (!value.TryGetProperty(required.AsSpan()[..^1], out var given) || given.ValueKind == JsonValueKind.Null)
                    Add("is missing", "add it");
                _path.RemoveAt(_path.Count - 1);
            }
        }

        private void Add(string problem, string remedy, bool isUnknown = false)
        {
            if (Mistakes.Count >= MaxMistakes)
                return;
            var path = string.Concat(_path.Select(step => step.Name is null ? $"[{step.Index}]" : $".{step.Name}"));
            Mistakes.Add(new FieldMistake(path.TrimStart('.'), problem, remedy, isUnknown));
        }
    }
}
