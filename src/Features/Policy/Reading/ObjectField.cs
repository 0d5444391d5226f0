using System.Collections.Immutable;
using System.Text.Json;

namespace Fabric.Policy;

/// <summary>A field of an API object, which knows its path and records its validation errors.</summary>
/// <remarks>The read methods return null for an invalid value, and record why. As in the API, a field that is null in the JSON counts as missing.</remarks>
internal sealed class ObjectField(string path, JsonElement value, ProblemList problems)
{
    private const int LongestValue = 100;

    public string Path => path;

    public bool IsMissing => value.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null;

    public ObjectField this[string name] =>
        new($"{path}.{name}", value.ValueKind == JsonValueKind.Object && value.TryGetProperty(name, out var field) ? field : default, problems);

    public void Wrong(string message) => problems.Add(new PolicyProblem(path, Shown(), message));

    /// <summary>Whether it is an object with only these fields. An unknown field may restrict the others, so they are all ignored in that case.</summary>
    public bool HasOnly(params ReadOnlySpan<string> known) => Check(known, $"so {path} matches nothing");

    /// <summary>
    /// Whether it is an object from a newer API version: it has fields other than these, or none at all. An API server leaves an object empty if its CRD
    /// does not know the field that was in it.
    /// </summary>
    public bool IsNewer(params ReadOnlySpan<string> known)
    {
        if (!IsObject)
            return false;
        var isEmpty = true;
        foreach (var field in value.EnumerateObject().Where(field => field.Value.ValueKind != JsonValueKind.Null))
        {
            isEmpty = false;
            if (!known.Contains(field.Name))
                return true;
        }
        return isEmpty;
    }

    /// <summary>Reports unknown fields. The known fields still apply.</summary>
    public void Expect(params ReadOnlySpan<string> known) => Check(known, "so it has no effect");

    /// <summary>The elements of a list; none if it is missing.</summary>
    /// <param name="most">Elements beyond this limit are ignored.</param>
    public ImmutableArray<ObjectField>? Items(int most)
    {
        if (IsMissing)
            return [];
        if (value.ValueKind != JsonValueKind.Array)
        {
            Wrong("must be a list");
            return null;
        }
        var length = value.GetArrayLength();
        if (length > most)
            problems.Add(new PolicyProblem(path, $"a list of {length}", $"Fabric takes the first {most}: split the policy"));
        return [.. value.EnumerateArray().Take(most).Select((item, index) => new ObjectField($"{path}[{index}]", item, problems))];
    }

    /// <summary>The entries of an object that is used as a map.</summary>
    public IEnumerable<KeyValuePair<string, ObjectField>> Entries() =>
        value.EnumerateObject().Select(e => KeyValuePair.Create(e.Name, new ObjectField($"{path}[{e.Name}]", e.Value, problems)));

    public bool IsObject => value.ValueKind == JsonValueKind.Object;

    public bool HasItems => value.ValueKind == JsonValueKind.Array && value.GetArrayLength() > 0;

    public bool IsText => value.ValueKind == JsonValueKind.String;

    public bool Is(string text) => IsText && value.ValueEquals(text);

    /// <param name="what">A description of the expected value, for the error message.</param>
    public string? Text(string what)
    {
        if (IsText)
            return value.GetString();
        Wrong($"must be {what}");
        return null;
    }

    public int? Number(int least, int most, string what = "")
    {
        if (value.ValueKind == JsonValueKind.Number && value.TryGetInt32(out var number) && number >= least && number <= most)
            return number;
        Wrong($"must be a whole number from {least} to {most}{what}");
        return null;
    }

    private bool Check(ReadOnlySpan<string> known, string effect)
    {
        if (!IsObject)
        {
            Wrong($"must be an object with {string.Join(", ", known!)}");
            return false;
        }
        var isKnown = true;
        foreach (var field in value.EnumerateObject())
        {
            if (field.Value.ValueKind == JsonValueKind.Null || known.Contains(field.Name))
                continue;
            this[field.Name].Wrong($"Fabric does not know this field, {effect}; known fields are {string.Join(", ", known!)}");
            isKnown = false;
        }
        return isKnown;
    }

    private string Shown()
    {
        if (IsMissing)
            return "";
        var text = value.GetRawText();
        return text.Length <= LongestValue ? text : text[..LongestValue] + "…";
    }
}
