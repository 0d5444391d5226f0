using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>A CNI network's name: starts with a letter or digit, then letters, digits, _ . - (CNI SPEC 1.1, section 1).</summary>
[JsonConverter(typeof(ParsableJsonConverter<NetworkName>))]
public readonly record struct NetworkName : IComparable<NetworkName>, IComparable, ITextValue<NetworkName>
{
    public NetworkName(string value)
    {
        if (Validate(value) is { } error)
            throw new FormatException(error);
        Value = value;
    }

    public string Value { get; }

    /// <summary>What is wrong with <paramref name="text"/>, or null if it is valid.</summary>
    public static string? Validate(ReadOnlySpan<char> text) => NameValidation.CniName("network name", text);

    public static NetworkName Parse(ReadOnlySpan<char> s, IFormatProvider? provider = null) => new(s.ToString());

    public static bool TryParse(ReadOnlySpan<char> s, IFormatProvider? provider, out NetworkName result)
    {
        result = default;
        if (Validate(s) is not null)
            return false;
        result = new NetworkName(s.ToString());
        return true;
    }

    public int CompareTo(NetworkName other) => string.CompareOrdinal(Value, other.Value);

    int IComparable.CompareTo(object? obj) => obj is NetworkName other ? CompareTo(other) : 1;

    public override string ToString() => Value ?? "";
}
