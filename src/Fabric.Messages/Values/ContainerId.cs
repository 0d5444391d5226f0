using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>A container id as CNI allows it: starts with a letter or digit, then letters, digits, _ . - (CNI SPEC 1.1, section 2).</summary>
[JsonConverter(typeof(ParsableJsonConverter<ContainerId>))]
public readonly record struct ContainerId : IComparable<ContainerId>, IComparable, ITextValue<ContainerId>
{
    public ContainerId(string value)
    {
        if (Validate(value) is { } error)
            throw new FormatException(error);
        Value = value;
    }

    public string Value { get; }

    /// <summary>What is wrong with <paramref name="text"/>, or null if it is valid.</summary>
    public static string? Validate(ReadOnlySpan<char> text) => NameValidation.ContainerId(text);

    public static ContainerId Parse(ReadOnlySpan<char> s, IFormatProvider? provider = null) => new(s.ToString());

    public static bool TryParse(ReadOnlySpan<char> s, IFormatProvider? provider, out ContainerId result)
    {
        result = default;
        if (Validate(s) is not null)
            return false;
        result = new ContainerId(s.ToString());
        return true;
    }

    public int CompareTo(ContainerId other) => string.CompareOrdinal(Value, other.Value);

    int IComparable.CompareTo(object? obj) => obj is ContainerId other ? CompareTo(other) : 1;

    public override string ToString() => Value ?? "";
}
