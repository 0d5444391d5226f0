using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Fabric.Agent.Options;

namespace Fabric.Cli.Tests;

/// <summary>Fills the agent's options into the Helm chart's schema.</summary>
internal static partial class ChartSchema
{
    /// <summary>The DaemonSet's environment and mounts decide these.</summary>
    private static readonly string[] s_fixed =
        ["node-name", "state-dir", "cni-socket", "admin-socket", "ovs-db", "ovs-run-dir", "sysctl-dir", "install-cni-bin", "install-cni-conf", "install-cni-from"];

    private static readonly JsonSerializerOptions s_format = new()
    {
        WriteIndented = true, Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public static string WithOptions(string schema)
    {
        var root = JsonNode.Parse(schema)!;
        root["properties"]!["options"]!["properties"] = new JsonObject(
            NodeOptionSpecs.All.Where(option => !s_fixed.Contains(option.Name)).Select(option => KeyValuePair.Create(option.Name, (JsonNode?)Of(option))));
        return root.ToJsonString(s_format) + "\n";
    }

    // The agent validates the values. Helm parses on and off as booleans, and null means the agent's default.
    private static JsonObject Of(OptionSpec option)
    {
        var schema = new JsonObject { ["description"] = option.Help };
        var words = option.Value.Split('|');
        if (Keywords().IsMatch(option.Value))
            schema["enum"] = new JsonArray([.. words, .. words.Where(word => word is "on" or "off").Select(word => (JsonNode)(word == "on")), null]);
        else
            schema["type"] = new JsonArray([.. TypesOf(option.Value, words)]);
        return schema;
    }

    private static IEnumerable<JsonNode> TypesOf(string value, string[] words)
    {
        yield return "string";
        if (words.Any(word => word is "N" or "PORT"))
            yield return "integer";
        if (value.Contains(',', StringComparison.Ordinal))
            yield return "array";
        if (words.Contains("off"))
            yield return "boolean";
        yield return "null";
    }

    [GeneratedRegex(@"^[a-z]+(\|[a-z]+)+$")]
    private static partial Regex Keywords();
}
