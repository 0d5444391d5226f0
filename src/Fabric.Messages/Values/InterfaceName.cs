using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>A network interface's name: 1–15 characters, no slash, colon or blank, not . or .. (the kernel's dev_valid_name).</summary>
[JsonConverter(typeof(ParsableJsonConverter<InterfaceName>))]
public readonly record struct InterfaceName : IComparable<InterfaceName>, IComparable, ITextValue<InterfaceName>
{
    public InterfaceName(string value)
    {
        if (Validate(value) is { } error)
            throw new FormatException(error);
        Value = value;
    }

    public string Value { get; }

    /// <summary>What is wrong with <paramref name="text"/>, or null if it is valid.</summary>
    public static string? Validate(ReadOnlySpan<char> text) => NameValidation.InterfaceName(text);

    public static InterfaceName Parse(ReadOnlySpan<char> s, IFormatProvider? provider = null) => new(s.ToString());

    public static bool TryParse(ReadOnlySpan<char> s, IFormatProvider? provider, out InterfaceName result)
    {
        result = default;
        if (Validate(s) is not null)
            return false;
        result = new InterfaceName(s.ToString());
        return true;
    }

    public int CompareTo(InterfaceName other) => string.CompareOrdinal(Value, other.Value);

    int IComparable.CompareTo(object? obj) => obj is InterfaceName other ? CompareTo(other) : 1;

    public override string ToString() => Value ?? "";
}
