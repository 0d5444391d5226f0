using System.Text.Json;
using System.Text.Json.Nodes;

namespace Fabric.Cli.Tests;

internal enum MutationKind
{
    Misspelt,
    Misplaced,
    Removed,
}

/// <summary>An object with one mistake.</summary>
/// <param name="Path">Where the key was.</param>
/// <param name="Without">The object without that key.</param>
internal sealed record Mutation(MutationKind Kind, string Path, JsonObject Json, JsonObject Without)
{
    public override string ToString() => $"{Kind} {Path} in {Json.ToJsonString()}";
}

/// <summary>Misspells, misplaces and removes each key of an object, one at a time.</summary>
internal static class KeyMutations
{
    public static IEnumerable<Mutation> Of(JsonElement valid, int seed)
    {
        var random = new Random(seed);
        foreach (var (index, key) in ObjectsIn(JsonObject.Create(valid)!).Index().SelectMany(o => o.Item.Select(field => (o.Index, field.Key))))
        {
            var (without, path) = Change(valid, index, key, (_, _) => { });
            yield return new(MutationKind.Removed, path, without, without);
            yield return new(MutationKind.Misspelt, path, Change(valid, index, key, (parent, value) => parent[Misspell(key, random)] = value).Json, without);
            // Wrong indentation moves a key one level up, or into a neighbor.
            var misplaced = Change(valid, index, key, (parent, value) =>
            {
                JsonNode?[] neighbors = [parent.Parent is JsonArray list ? list.Parent : parent.Parent, .. parent.Select(field => field.Value)];
                var targets = neighbors.Select(node => node is JsonArray { Count: > 0 } items ? items[^1] : node).OfType<JsonObject>()
                    .Where(target => !target.ContainsKey(key)).ToList();
                if (targets.Count > 0)
                    targets[random.Next(targets.Count)][key] = value;
            }).Json;
            if (!JsonNode.DeepEquals(misplaced, without))
                yield return new(MutationKind.Misplaced, path, misplaced, without);
        }
    }

    private static (JsonObject Json, string Path) Change(JsonElement valid, int index, string key, Action<JsonObject, JsonNode?> insert)
    {
        var copy = JsonObject.Create(valid)!;
        var parent = ObjectsIn(copy).ElementAt(index);
        var value = parent[key];
        parent.Remove(key);
        insert(parent, value);
        return (copy, $"{parent.GetPath()}.{key}");
    }

    private static IEnumerable<JsonObject> ObjectsIn(JsonNode? node) => node switch
    {
        JsonObject fields => [fields, .. fields.SelectMany(field => ObjectsIn(field.Value))],
        JsonArray items => items.SelectMany(ObjectsIn),
        _ => [],
    };

    private static string Misspell(string key, Random random) => random.Next(3) switch
    {
        0 => key.Remove(random.Next(key.Length), 1),
        1 => $"{key}s",
        _ => $"{char.ToUpperInvariant(key[0])}{key[1..]}",
    };
}
