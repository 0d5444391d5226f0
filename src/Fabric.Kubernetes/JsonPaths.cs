using System.Text.Json;

namespace Fabric.Kubernetes;

/// <summary>Reads nested fields of JSON whose shape has not been checked.</summary>
public static class JsonPaths
{
    /// <returns>Null if the field is missing or null.</returns>
    public static JsonElement? At(this JsonElement json, params ReadOnlySpan<string> path)
    {
        foreach (var name in path)
        {
            if (json.ValueKind != JsonValueKind.Object || !json.TryGetProperty(name, out json))
                return null;
        }
        return json.ValueKind is JsonValueKind.Null or JsonValueKind.Undefined ? null : json;
    }

    /// <returns>Null unless the field is a string.</returns>
    public static string? TextAt(this JsonElement json, params ReadOnlySpan<string> path) =>
        json.At(path) is { ValueKind: JsonValueKind.String } text ? text.GetString() : null;

    /// <returns>Empty unless the field is a list.</returns>
    public static IReadOnlyList<JsonElement> ItemsAt(this JsonElement json, params ReadOnlySpan<string> path) =>
        json.At(path) is { ValueKind: JsonValueKind.Array } items ? [.. items.EnumerateArray()] : [];

    /// <returns>Empty unless the field is an object.</returns>
    public static IReadOnlyList<JsonProperty> FieldsAt(this JsonElement json, params ReadOnlySpan<string> path) =>
        json.At(path) is { ValueKind: JsonValueKind.Object } fields ? [.. fields.EnumerateObject()] : [];

    public static bool AreEqual(JsonElement? one, JsonElement? other) =>
        one is { } first && other is { } second ? JsonElement.DeepEquals(first, second) : one is null && other is null;

    /// <summary>Whether a value has all fields of another, and perhaps more. A missing field has the zero value, which the API server omits.</summary>
    public static bool Includes(JsonElement? whole, JsonElement? part) => (whole, part) switch
    {
        (_, null or { ValueKind: JsonValueKind.Null }) => true,
        (_, { ValueKind: JsonValueKind.Object } fields) => fields.EnumerateObject().All(field => Includes(whole?.At(field.Name), field.Value)),
        ({ ValueKind: JsonValueKind.Array } all, { ValueKind: JsonValueKind.Array } items) =>
            all.GetArrayLength() == items.GetArrayLength() && all.EnumerateArray().Zip(items.EnumerateArray()).All(pair => Includes(pair.First, pair.Second)),
        (null, { } value) => value.GetRawText() is "[]" or "false" or "0" or "\"\"",
        // A quantity that was written as a number comes back as a string.
        _ => $"{whole}" == $"{part}",
    };
}
