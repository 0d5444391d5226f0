using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Kubernetes;

/// <summary>A label selector (Kubernetes API, "LabelSelector"). An empty selector is treated as absent.</summary>
public sealed record ObjectSelector(
    ImmutableSortedDictionary<string, string>? MatchLabels = null, ImmutableArray<ObjectSelectorExpression>? MatchExpressions = null)
{
    private static readonly string[] s_operators = ["In", "NotIn", "Exists", "DoesNotExist"];

    [JsonIgnore]
    public bool IsEmpty => MatchLabels is not { Count: > 0 } && MatchExpressions is not { IsEmpty: false };

    /// <summary>Validates the operators. Returns this selector, or null if it is empty.</summary>
    /// <exception cref="FormatException">An operator is invalid; the message names its path.</exception>
    public ObjectSelector? ValidateOrNull(string path) => IsEmpty ? null
        : (MatchExpressions ?? []).FirstOrDefault(e => !s_operators.Contains(e.Operator, StringComparer.Ordinal)) is { } invalid
            ? throw new FormatException($"{path}.matchExpressions must have an operator of {string.Join(", ", s_operators)}, not '{invalid.Operator}'")
            : this;

    public bool Matches(ImmutableSortedDictionary<string, string>? labels) =>
        (MatchLabels ?? ImmutableSortedDictionary<string, string>.Empty).All(l => labels?.GetValueOrDefault(l.Key) == l.Value)
        && (MatchExpressions ?? []).All(e =>
        {
            var value = labels?.GetValueOrDefault(e.Key ?? "");
            return e.Operator switch
            {
                "In" => value is not null && e.Values?.Contains(value) == true,
                "NotIn" => value is null || e.Values?.Contains(value) != true,
                "Exists" => value is not null,
                _ => value is null,
            };
        });
}

public sealed record ObjectSelectorExpression(string? Key = null, string? Operator = null, ImmutableArray<string>? Values = null);
