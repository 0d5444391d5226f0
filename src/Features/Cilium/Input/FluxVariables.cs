using System.Text.Json;
using System.Text.RegularExpressions;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>Flux's <c>${NAME}</c> variables. Those of --var are replaced when a file is read; the others stay in the objects.</summary>
internal static partial class FluxVariables
{
    public const string Remedy = "Pass each value with --var NAME=VALUE.";

    public static bool AreIn(string? text) => text?.Contains("${", StringComparison.Ordinal) == true;

    public static IEnumerable<string> NamesIn(string text) => Variable().Matches(text).Select(match => match.Groups["name"].Value).Distinct();

    /// <summary>A default is not used, because the cluster may have another value.</summary>
    /// <exception cref="FormatException">The values make the input too large.</exception>
    public static JsonElement Replace(JsonElement json, IReadOnlyDictionary<string, string> values, YamlBudget budget)
    {
        var text = values.Count == 0 ? null : json.GetRawText();
        return !AreIn(text) ? json : JsonElement.Parse(Variable().Replace(text!, match =>
        {
            if (!values.TryGetValue(match.Groups["name"].Value, out var value))
                return match.Value;
            budget.AddValues(0, value.Length);
            return JsonEncodedText.Encode(value).Value;
        }));
    }

    /// <summary>It is matched against JSON, so a default has no quote or escape. <c>$${NAME}</c> is not a variable.</summary>
    [GeneratedRegex("""(?<!\$)\$\{(?<name>[A-Za-z_][A-Za-z0-9_]*)(:?[=-][^}"\\$]*)?\}""")]
    private static partial Regex Variable();
}
