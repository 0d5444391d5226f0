using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cilium;

/// <summary>A field of a source object, with its path. Each method throws an <see cref="UnconvertibleException"/> for a value of the wrong type.</summary>
/// <param name="Json">Null if the field is missing.</param>
internal readonly record struct SourceField(JsonElement? Json, string Path)
{
    public bool IsSet => Json is not null;

    public SourceField this[string name] => new(Expect(JsonValueKind.Object, "an object")?.At(name), $"{Path}.{name}");

    public static SourceField SpecOf(SourceObject source) => new(source.Json.At("spec"), "spec");

    public IEnumerable<(string Name, SourceField Field)> Fields()
    {
        var self = this;
        return (Expect(JsonValueKind.Object, "an object")?.FieldsAt() ?? []).Select(field => (field.Name, self[field.Name]));
    }

    public IReadOnlyList<SourceField> Items()
    {
        var path = Path;
        return [.. (Expect(JsonValueKind.Array, "a list")?.ItemsAt() ?? []).Select((item, index) => new SourceField(item.At(), $"{path}[{index}]"))];
    }

    /// <returns>Null if it is missing or empty.</returns>
    public string? Text() => Json is { ValueKind: JsonValueKind.Object or JsonValueKind.Array } ? throw Invalid("text")
        : Json?.ToString() is { Length: > 0 } text ? text : null;

    public string RequiredText() => Text() ?? throw Refuse("This field is missing.", "Add it.");

    public bool IsTrue() => Text() is { } text && (bool.TryParse(text, out var flag) ? flag : throw Invalid("true or false"));

    public long? Number(long min, long max) => Text() is not { } text ? null
        : long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max ? number
        : throw Invalid($"a number from {min} to {max}");

    /// <summary>A number that is only copied, and so may be a variable.</summary>
    /// <returns>Null if it is missing or has the default value.</returns>
    public JsonNode? CopyNumber(long min, long max, long? byDefault = null) =>
        FluxVariables.AreIn(Text()) ? Text() : Number(min, max) is { } number && number != byDefault ? (JsonNode)number : null;

    public IpAddress Address() => IpAddress.ParseOrNull(RequiredText()) ?? throw Invalid("an IP address");

    /// <summary>Host bits are ignored, as Cilium ignores them.</summary>
    public Cidr Cidr() => ParseCidr(RequiredText()) ?? throw Invalid("a CIDR");

    public static Cidr? ParseCidr(string? text) => text?.Split('/') is [var network, var length] && IpAddress.ParseOrNull(network) is { } address
        && int.TryParse(length, NumberStyles.None, CultureInfo.InvariantCulture, out var bits) && bits <= address.Width ? new Cidr(address, bits) : null;

    public UnconvertibleException Refuse(string reason, string? remedy) => new(Path, reason, remedy);

    public UnconvertibleException Invalid(string expected) => FluxVariables.AreIn(Json?.ToString()) && Json is { ValueKind: JsonValueKind.String }
        ? Refuse($"Its value is needed, but {Json} is not known.", FluxVariables.Remedy)
        : Refuse($"This field must be {expected}.", "Correct it.");

    private JsonElement? Expect(JsonValueKind kind, string expected) => Json is { } json && json.ValueKind != kind ? throw Invalid(expected) : Json;
}
