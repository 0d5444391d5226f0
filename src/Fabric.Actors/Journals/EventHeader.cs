using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>The columns of an event that are cheap to read. They are not compared with the event's checksum.</summary>
/// <param name="Stream">The stream's numeric id in the journal file. Compare it only within one scan.</param>
public readonly record struct EventHeader(long Ordering, Hlc Hlc, long Stream, string Manifest);
