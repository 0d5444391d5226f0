using System.Collections.Immutable;
using System.Globalization;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Encodes an event's cause and object reference for the stores that use JSON (docs/journal-format.md).</summary>
internal static class StoredReferences
{
    /// <summary>The sequence number, a space, and the stream. Only the first space separates, so the stream's name may contain more.</summary>
    public static string? EncodeCause(Causation? cause) =>
        cause is null ? null : string.Create(CultureInfo.InvariantCulture, $"{cause.SequenceNr} {cause.Stream}");

    /// <exception cref="FormatException">The text is not a number and a stream.</exception>
    public static Causation? DecodeCause(string? text)
    {
        if (text is null)
            return null;
        return text.IndexOf(' ') is > 0 and var space
            && long.TryParse(text.AsSpan(0, space), CultureInfo.InvariantCulture, out var number)
            && PersistenceId.TryParse(text.AsSpan(space + 1), null, out var stream)
                ? new Causation(stream, number)
                : throw new FormatException($"'{text}' is not a cause: expected a sequence number, a space and a stream");
    }

    public static ImmutableArray<string>? EncodeObjectRef(ObjectRef? o) =>
        o is null ? null : [o.Kind, o.Namespace, o.Name, o.Uid, o.ResourceVersion];

    /// <exception cref="FormatException">There are not five parts.</exception>
    public static ObjectRef? DecodeObjectRef(ImmutableArray<string>? parts) => parts switch
    {
        null => null,
        [var kind, var ns, var name, var uid, var version] => new ObjectRef(kind, ns, name, uid, version),
        _ => throw new FormatException("an object reference must have five parts: kind, namespace, name, uid and resourceVersion"),
    };
}
