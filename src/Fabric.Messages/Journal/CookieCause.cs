using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Fabric.Messages;

/// <summary>The entity that a flow is derived from, as text and as the 48-bit id in the flow's cookie.</summary>
/// <remarks>
/// The id is the first 48 bits of the text's SHA-256. It is the same on every node and across restarts, which avoids reprogramming flows. The event
/// that causes the flow stores the text under this id, so every cookie on a bridge can be resolved.
/// </remarks>
public sealed record CookieCause(long Id, string Text)
{
    /// <summary>Precedes the entity's id in the text.</summary>
    public const string Prefix = "cause: ";

    public static CookieCause Of(PersistenceId entity)
    {
        var text = Prefix + entity.Value;
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(Encoding.UTF8.GetBytes(text), hash);
        return new CookieCause(BinaryPrimitives.ReadInt64BigEndian(hash) >>> 16, text);
    }
}
