using System.Globalization;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Egress;

/// <summary>
/// The cluster-wide number of an EgressAddress object. It appears on the wire: a pod's egress packets carry it in the tunnel key on their way to the node that
/// holds the egress IP.
/// </summary>
[JsonConverter(typeof(ParsableJsonConverter<EgressNumber>))]
public readonly record struct EgressNumber : IComparable<EgressNumber>, IComparable, ITextValue<EgressNumber>
{
    public const ushort Min = 1;

    /// <summary>12 bits.</summary>
    public const ushort Max = 4095;

    public EgressNumber(ushort value)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(value, Min);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value, Max);
        Value = value;
    }

    public ushort Value { get; }

    /// <summary>The tunnel key of egress packets.</summary>
    public Vni TunnelKey => new(EgressLayout.ReplyKey.Value | Value);

    public static EgressNumber Parse(ReadOnlySpan<char> s, IFormatProvider? provider = null) =>
        TryParse(s, provider, out var result) ? result : throw new FormatException($"'{s}' is not a number from {Min} to {Max}");

    public static bool TryParse(ReadOnlySpan<char> s, IFormatProvider? provider, out EgressNumber result)
    {
        result = default;
        if (!ushort.TryParse(s, NumberStyles.None, CultureInfo.InvariantCulture, out var value) || value is < Min or > Max)
            return false;
        result = new EgressNumber(value);
        return true;
    }

    public int CompareTo(EgressNumber other) => Value.CompareTo(other.Value);

    int IComparable.CompareTo(object? obj) => obj is EgressNumber other ? CompareTo(other) : 1;

    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}
