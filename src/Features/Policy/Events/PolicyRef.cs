using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>The object that a rule comes from.</summary>
/// <param name="Kind">One of <see cref="PolicyKinds.All"/>.</param>
/// <param name="Namespace">Null: the kind is cluster-scoped.</param>
public sealed record PolicyRef([property: Redact(Sensitive.Identifier)] string Kind, [property: Redact(Sensitive.Namespace)] string? Namespace,
    [property: Redact(Sensitive.Name)] string Name) : IComparable<PolicyRef>
{
    /// <summary>The order of <see cref="ToString"/>. Most comparisons are within one namespace, and need no text to be built.</summary>
    public int CompareTo(PolicyRef? other) => other is not null && Kind == other.Kind && Namespace == other.Namespace
        ? string.CompareOrdinal(Name, other.Name)
        : string.CompareOrdinal(ToString(), other?.ToString());

    /// <summary>Whether a name refers to this policy: <c>shop/db</c>, <c>NetworkPolicy/shop/db</c> or <c>NetworkPolicy shop/db</c>.</summary>
    public bool MatchesName(string name)
    {
        var qualified = Namespace is null ? Name : $"{Namespace}/{Name}";
        return name == qualified || name == $"{Kind}/{qualified}" || name == ToString();
    }

    public override string ToString() => Namespace is null ? $"{Kind} {Name}" : $"{Kind} {Namespace}/{Name}";
}
