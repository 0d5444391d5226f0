using Fabric.Messages;

namespace Fabric.History;

/// <summary>A connection and the interfaces at its ends, so that a feature can look up either end.</summary>
/// <param name="Source">Null if the source is not a known pod interface.</param>
/// <param name="Target">Null if the target is not a known pod interface.</param>
public sealed record TracedEndpoints(ConnectionTuple Connection, AttachmentId? Source, AttachmentId? Target);
