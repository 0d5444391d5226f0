using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>One condition of a label selector. Its key and values are not validated, because Cilium's have prefixes and Flux's have variables.</summary>
internal sealed record Requirement(string Key, string Operator, ImmutableArray<string> Values)
{
    public const string In = nameof(In), NotIn = nameof(NotIn), Exists = nameof(Exists), DoesNotExist = nameof(DoesNotExist);

    public bool IsValid => Operator switch { In or NotIn => !Values.IsEmpty, Exists or DoesNotExist => Values.IsEmpty, _ => false };

    public static Requirement Equal(string key, string value) => new(key, In, [value]);

    public static Requirement[] Read(JsonElement? selector) => selector is not { } json ? [] :
    [
        .. json.FieldsAt("matchLabels").Select(label => Equal(label.Name, $"{label.Value}")),
        .. json.ItemsAt("matchExpressions").Select(
            e => new Requirement(e.TextAt("key") ?? "", e.TextAt("operator") ?? "", [.. e.ItemsAt("values").Select(value => $"{value}")])),
    ];

    /// <summary>A label selector, with matchLabels wherever they suffice.</summary>
    public static JsonObject Write(IEnumerable<Requirement> requirements) =>
        Selectors.Of(requirements.Select(each => new ObjectSelectorExpression(each.Key, each.Operator, each.Values))).ToJson() ?? [];

    /// <param name="value">Null if the label is missing.</param>
    public bool Matches(string? value) => Operator switch
    {
        In => value is not null && Values.Contains(value),
        NotIn => value is null || !Values.Contains(value),
        Exists => value is not null,
        _ => value is null,
    };

    public Requirement Negate() => this with { Operator = Operator switch { In => NotIn, NotIn => In, Exists => DoesNotExist, _ => Exists } };

    /// <summary>The key without the source that Cilium allows before it, as in <c>k8s:app</c>; the source is <c>any</c> if there is none.</summary>
    public (string Source, string Key) Split() => Key.Split(':', 2) is [var source, var key] ? (source, key) : ("any", Key);
}
