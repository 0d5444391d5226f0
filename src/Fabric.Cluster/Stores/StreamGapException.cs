using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>A watch can't continue from the requested event, because it was pruned. Read the snapshot and watch from there.</summary>
public sealed class StreamGapException(PersistenceId stream, long requestedSequenceNr, long nextSequenceNr)
    : Exception($"watch {stream}: event {requestedSequenceNr} was pruned; the next one is {nextSequenceNr}")
{
    public PersistenceId Stream { get; } = stream;

    public long RequestedSequenceNr { get; } = requestedSequenceNr;

    /// <summary>The oldest event that can be read, or the stream's next sequence number if there is none.</summary>
    public long NextSequenceNr { get; } = nextSequenceNr;
}
