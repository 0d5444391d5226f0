using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>A node's name: a DNS subdomain as Kubernetes asks of node names (RFC 1123), at most 253 characters.</summary>
[JsonConverter(typeof(ParsableJsonConverter<NodeName>))]
public readonly record struct NodeName : IComparable<NodeName>, IComparable, ITextValue<NodeName>
{
    public NodeName(string value)
    {
        if (Validate(value) is { } error)
            throw new FormatException(error);
        Value = value;
    }

    public string Value { get; }

    /// <summary>What is wrong with <paramref name="text"/>, or null if it is valid.</summary>
    public static string? Validate(ReadOnlySpan<char> text) => NameValidation.DnsSubdomain("node name", text);

    public static NodeName Parse(ReadOnlySpan<char> s, IFormatProvider? provider = null) => new(s.ToString());

    public static bool TryParse(ReadOnlySpan<char> s, IFormatProvider? provider, out NodeName result)
    {
        result = default;
        if (Validate(s) is not null)
            return false;
        result = new NodeName(s.ToString());
        return true;
    }

    public int CompareTo(NodeName other) => string.CompareOrdinal(Value, other.Value);

    int IComparable.CompareTo(object? obj) => obj is NodeName other ? CompareTo(other) : 1;

    public override string ToString() => Value ?? "";
}
