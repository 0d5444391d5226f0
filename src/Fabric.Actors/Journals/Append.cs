using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>An atomic write of events to one stream.</summary>
/// <param name="ExpectedSequenceNr">The append succeeds only if this is the stream's last sequence number.</param>
/// <param name="Events">At least one, numbered from <paramref name="ExpectedSequenceNr"/> + 1, all with the same commit id.</param>
/// <param name="Texts">
/// All texts that the events refer to by id, including those of removed items and those already stored. Each text is stored once, and stays as long
/// as the events of the last append that included it (docs/journal-format.md, interned text).
/// </param>
public sealed record Append(
    PersistenceId Stream,
    long ExpectedSequenceNr,
    ImmutableArray<EventEnvelope> Events,
    Durability Durability,
    ImmutableArray<InternedText> Texts)
{
    public CommitId CommitId => Events[0].CommitId;

    public long LastSequenceNr => ExpectedSequenceNr + Events.Length;
}

/// <summary>The outcome of an append.</summary>
public abstract record AppendOutcome
{
    private AppendOutcome()
    {
    }

    /// <param name="FirstOrdering">The first event's position in the node journal; 0 in a cluster journal.</param>
    public sealed record Appended(StreamHead Head, long FirstOrdering) : AppendOutcome;

    /// <summary>Another writer appended to the stream first: nothing of this append is in the journal.</summary>
    public sealed record Conflict(StreamHead Head) : AppendOutcome;

    /// <summary>The append may or may not be in the journal. It is there if the stream has its commit id.</summary>
    public sealed record Unknown(string Reason) : AppendOutcome;
}

/// <summary>The kind of failure that an acknowledged append survives.</summary>
public enum Durability
{
    /// <summary>Survives a process crash. A power failure may lose it, which is acceptable for events about pods: it ends the pods too.</summary>
    Process,

    /// <summary>Synced to disk, so it survives a power failure. For events that the cluster acts on, such as releasing a CIDR or leaving.</summary>
    Synced,
}
