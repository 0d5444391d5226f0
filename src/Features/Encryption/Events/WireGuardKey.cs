using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Encryption;

/// <summary>A Curve25519 public key, in Base64 as <c>wg</c> prints it.</summary>
[JsonConverter(typeof(ParsableJsonConverter<PublicKey>))]
[Redact(Sensitive.No)]
public readonly record struct PublicKey : ITextValue<PublicKey>
{
    public const int Bytes = 32;

    private readonly string _text;

    public PublicKey(ReadOnlySpan<byte> bytes) => _text = bytes.Length == Bytes
        ? Convert.ToBase64String(bytes) : throw new ArgumentException($"a public key must have {Bytes} bytes, not {bytes.Length}", nameof(bytes));

    public static PublicKey Parse(ReadOnlySpan<char> s, IFormatProvider? provider = null) =>
        TryParse(s, provider, out var key) ? key : throw new FormatException($"a public key must be {Bytes} bytes in Base64");

    public static bool TryParse(ReadOnlySpan<char> s, IFormatProvider? provider, out PublicKey result)
    {
        Span<byte> bytes = stackalloc byte[Bytes];
        var isKey = Convert.TryFromBase64Chars(s, bytes, out var length) && length == Bytes;
        result = isKey ? new PublicKey(bytes) : default;
        return isKey;
    }

    public byte[] ToBytes() => Convert.FromBase64String(_text);

    public override string ToString() => _text ?? "";
}

/// <summary>One of a node's WireGuard keys. A node has one, and two during a rotation.</summary>
/// <param name="Generation">Counts the node's keys. It also decides the devices and ports that use the key.</param>
public sealed record WireGuardKey(int Generation, PublicKey PublicKey)
{
    public override string ToString() => $"{PublicKey}";
}

/// <summary>The keys of both ends of a WireGuard session.</summary>
public sealed record SessionKeys(PublicKey OwnKey, PublicKey PeerKey);
