using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>An entry of a rule's address set: a CIDR, <c>10.244.1.5/32</c>, or a CIDR with a resolved named port, <c>10.244.1.5/32 tcp/8080</c>.</summary>
/// <param name="Port">Null if the rule specifies the ports.</param>
[JsonConverter(typeof(ParsableJsonConverter<PolicyPeer>))]
public readonly record struct PolicyPeer(Cidr Block, PortRange? Port = null) : IComparable<PolicyPeer>, ITextValue<PolicyPeer>
{
    private const string ExceptionPrefix = "except ";

    /// <summary>Whether it is no member, but one of the <see cref="SetExceptions"/>: <c>except 10.1.0.0/16</c>.</summary>
    public bool IsException { get; init; }

    public static PolicyPeer Parse(ReadOnlySpan<char> s, IFormatProvider? provider = null) =>
        TryParse(s, provider, out var result) ? result : throw new FormatException($"'{s}' is not CIDR or CIDR PORT");

    public static bool TryParse(ReadOnlySpan<char> s, IFormatProvider? provider, out PolicyPeer result)
    {
        result = default;
        var isException = s.StartsWith(ExceptionPrefix, StringComparison.Ordinal);
        s = isException ? s[ExceptionPrefix.Length..] : s;
        var space = s.IndexOf(' ');
        if (!Cidr.TryParse(space < 0 ? s : s[..space], provider, out var block))
            return false;
        PortRange? port = null;
        if (space >= 0)
        {
            if (!PortRange.TryParse(s[(space + 1)..], provider, out var named))
                return false;
            port = named;
        }
        result = new PolicyPeer(block, port) { IsException = isException };
        return true;
    }

    public int CompareTo(PolicyPeer other)
    {
        if (IsException != other.IsException)
            return IsException ? -1 : 1;
        var order = Block.CompareTo(other.Block);
        return order != 0 ? order : Nullable.Compare(Port, other.Port);
    }

    public override string ToString() => IsException ? $"{ExceptionPrefix}{Block}" : Port is { } port ? $"{Block} {port}" : Block.ToString();
}
