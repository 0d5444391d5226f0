using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Fabric.Actors;

/// <summary>A text that is stored once, and that events refer to by id: a flow in ovs-ofctl's syntax, or the entity that flows are derived from.</summary>
/// <remarks>
/// The id is the first 63 bits of the text's SHA-256, so it is the same on every node and after every restart, and interning needs no lookup.
/// The journal refuses a second text with the same id.
/// </remarks>
public sealed record InternedText(long Id, string Text)
{
    public static InternedText Of(string text)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(Encoding.UTF8.GetBytes(text), hash);
        return new InternedText(BinaryPrimitives.ReadInt64BigEndian(hash) & long.MaxValue, text);
    }
}
