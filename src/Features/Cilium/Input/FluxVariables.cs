using System.Text.Json;
using System.Text.RegularExpressions;

namespace Fabric.Cilium;

/// <summary>Flux's <c>${NAME}</c> variables. Those whose value is known are replaced when a file is read; the others stay in the objects.</summary>
internal static partial class FluxVariables
{
    public const string Remedy = "Pass each value with --var NAME=VALUE.";

    public static bool AreIn(string? text) => text?.Contains("${", StringComparison.Ordinal) == true;

    public static IEnumerable<string> NamesIn(string text) => Variable().Matches(text).Select(match => match.Groups["name"].Value).Distinct();

    /// <param name="valueOf">Gets a variable's name and default, and returns its value, or null to keep it.</param>
    public static JsonElement Replace(JsonElement json, Func<string, string?, string?> valueOf)
    {
        var text = json.GetRawText();
        return !AreIn(text) ? json : JsonElement.Parse(Variable().Replace(text, match =>
            valueOf(match.Groups["name"].Value, match.Groups["default"] is { Success: true } byDefault ? byDefault.Value : null) is { } value
                ? JsonEncodedText.Encode(value).Value
                : match.Value));
    }

    /// <summary>It is matched against JSON, so a default has no quote or escape. <c>$${NAME}</c> is not a variable.</summary>
    [GeneratedRegex("""(?<!\$)\$\{(?<name>[A-Za-z_][A-Za-z0-9_]*)(:?[=-](?<default>[^}"\\$]*))?\}""")]
    private static partial Regex Variable();
}
