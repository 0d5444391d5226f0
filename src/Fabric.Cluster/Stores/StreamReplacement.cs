using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Asks <see cref="IClusterStore.ReplaceAsync"/> to replace an event stream with a snapshot, if it still ends at the expected commit.</summary>
/// <param name="Commit">The stream's last commit afterwards.</param>
public sealed record StreamReplacement(StreamHead Expected, Snapshot Snapshot, CommitId Commit)
{
    public Snapshot Snapshot { get; } = Snapshot.Stream == Expected.Stream && Snapshot.SequenceNr > Expected.LastSequenceNr
        ? Snapshot
        : throw new ArgumentException($"the snapshot must be of {Expected.Stream}, after event {Expected.LastSequenceNr}", nameof(Snapshot));

    public bool Expects(StreamHead head) => (head.LastSequenceNr, head.LastCommitId) == (Expected.LastSequenceNr, Expected.LastCommitId);
}
