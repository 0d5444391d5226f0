using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>Ties together everything that one request caused: events, driver calls, the CNI error's details.</summary>
[JsonConverter(typeof(ParsableJsonConverter<CorrelationId>))]
public readonly record struct CorrelationId(string Value) : ITextValue<CorrelationId>
{
    /// <summary>Marks the agent's background work, which no request caused.</summary>
    public static CorrelationId None { get; } = new("-");

    public static CorrelationId Parse(ReadOnlySpan<char> s, IFormatProvider? provider = null) => new(s.ToString());

    public static bool TryParse(ReadOnlySpan<char> s, IFormatProvider? provider, out CorrelationId result)
    {
        result = new CorrelationId(s.ToString());
        return s.Length > 0;
    }

    public override string ToString() => Value ?? "-";
}
