using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>The API's LabelSelector (apimachinery, meta/v1).</summary>
internal static class LabelSelector
{
    /// <summary>Whether an object with these labels is selected. All of the selector's conditions must hold, so an empty one selects everything.</summary>
    public static bool Selects(JsonNode? selector, JsonNode? labels) =>
        // matchLabels: each of the labels, with the same value.
        (selector?["matchLabels"] as JsonObject ?? []).All(wanted => labels.Text(wanted.Key) == wanted.Value!.GetValue<string>())
        // matchExpressions: each of the expressions.
        && selector.Items("matchExpressions").All(expression => Holds(expression, labels.Text(expression.Text("key")!)));

    private static bool Holds(JsonNode expression, string? value)
    {
        var values = expression.Items("values").Select(v => v.GetValue<string>());
        return expression.Text("operator") switch
        {
            "In" => value is not null && values.Contains(value),
            // An object without the label has none of the values either.
            "NotIn" => value is null || !values.Contains(value),
            "Exists" => value is not null,
            "DoesNotExist" => value is null,
            var other => throw new ArgumentException($"the API has no operator {other}"),
        };
    }
}
