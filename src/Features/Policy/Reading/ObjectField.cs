using System.Collections.Immutable;
using System.Text.Json;

namespace Fabric.Policy;

/// <summary>A field of an API object, which knows its path and records its validation errors.</summary>
/// <remarks>The read methods return null for an invalid value, and record why. As in the API, a field that is null in the JSON counts as missing.</remarks>
internal sealed class ObjectField(string path, JsonElement value, ProblemList problems)
{
    private const int MaxValueLength = 100;

    public bool IsMissing => value.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null;

    public ObjectField this[string name] =>
        new($"{path}.{name}", value.ValueKind == JsonValueKind.Object && value.TryGetProperty(name, out var field) ? field : default, problems);

    public void AddError(string message) => problems.Add(new PolicyProblem(path, DisplayValue(), message));

    /// <summary>Whether it is an object with only these fields. An unknown field may restrict the others, so they are all ignored in that case.</summary>
    public bool HasOnly(params ReadOnlySpan<string> knownFields) => CheckFields(knownFields, $"so {path} matches nothing");

    /// <summary>
    /// Whether it is an object from a newer API version: it has fields other than these, or none at all. An API server leaves an object empty if its CRD
    /// does not know the field that was in it.
    /// </summary>
    public bool IsFromNewerApi(params ReadOnlySpan<string> knownFields)
    {
        if (!IsObject)
            return false;
        var isEmpty = true;
        foreach (var field in value.EnumerateObject().Where(field => field.Value.ValueKind != JsonValueKind.Null))
        {
            isEmpty = false;
            if (!knownFields.Contains(field.Name))
                return true;
        }
        return isEmpty;
    }

    /// <summary>Reports unknown fields. The known fields still apply.</summary>
    public void ReportUnknownFields(params ReadOnlySpan<string> knownFields) => CheckFields(knownFields, "so it has no effect");

    /// <summary>The elements of a list; none if it is missing.</summary>
    /// <param name="max">Elements beyond this limit are ignored.</param>
    public ImmutableArray<ObjectField>? Items(int max)
    {
        if (IsMissing)
            return [];
        if (value.ValueKind != JsonValueKind.Array)
        {
            AddError("must be a list");
            return null;
        }
        var length = value.GetArrayLength();
        if (length > max)
            problems.Add(new PolicyProblem(path, $"a list of {length}", $"Fabric uses only the first {max}: split the policy"));
        return [.. value.EnumerateArray().Take(max).Select((item, index) => new ObjectField($"{path}[{index}]", item, problems))];
    }

    /// <summary>The entries of an object that is used as a map.</summary>
    public IEnumerable<KeyValuePair<string, ObjectField>> Entries() =>
        value.EnumerateObject().Select(e => KeyValuePair.Create(e.Name, new ObjectField($"{path}[{e.Name}]", e.Value, problems)));

    public bool IsObject => value.ValueKind == JsonValueKind.Object;

    public bool IsEmptyObject => IsObject && !value.EnumerateObject().Any();

    public bool HasItems => value.ValueKind == JsonValueKind.Array && value.GetArrayLength() > 0;

    public bool IsText => value.ValueKind == JsonValueKind.String;

    public bool Is(string text) => IsText && value.ValueEquals(text);

    /// <param name="expected">A description of the expected value, for the error message.</param>
    public string? Text(string expected)
    {
        if (IsText)
            return value.GetString();
        AddError($"must be {expected}");
        return null;
    }

    public int? Number(int min, int max, string hint = "")
    {
        if (value.ValueKind == JsonValueKind.Number && value.TryGetInt32(out var number) && number >= min && number <= max)
            return number;
        AddError($"must be a whole number from {min} to {max}{hint}");
        return null;
    }

    private bool CheckFields(ReadOnlySpan<string> knownFields, string effect)
    {
        if (!IsObject)
        {
            AddError($"must be an object with {string.Join(", ", knownFields!)}");
            return false;
        }
        var isKnown = true;
        foreach (var field in value.EnumerateObject())
        {
            if (field.Value.ValueKind == JsonValueKind.Null || knownFields.Contains(field.Name))
                continue;
            this[field.Name].AddError($"Fabric does not know this field, {effect}; known fields are {string.Join(", ", knownFields!)}");
            isKnown = false;
        }
        return isKnown;
    }

    private string DisplayValue()
    {
        if (IsMissing)
            return "";
        var text = value.GetRawText();
        return text.Length <= MaxValueLength ? text : text[..MaxValueLength] + "…";
    }
}
