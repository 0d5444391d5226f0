using Fabric.Messages;

namespace Fabric.History;

/// <summary>A connection, and the interfaces between which it goes: so that a feature can look up either end.</summary>
/// <param name="Source">Null: no pod's interface that is known.</param>
/// <param name="Target">Null: the same.</param>
public sealed record TracedEnds(ConnectionTuple Connection, AttachmentId? Source, AttachmentId? Target);
