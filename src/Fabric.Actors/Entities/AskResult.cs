using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>The outcome of sending a command to an event-sourced entity with the ask pattern.</summary>
public abstract record AskResult
{
    private AskResult()
    {
    }

    /// <summary>The entity accepted the command, and its events are in the journal.</summary>
    public sealed record Replied(IReply? Reply) : AskResult;

    /// <summary>Declined by the entity; nothing has changed.</summary>
    public sealed record Rejected(Rejection Reason) : AskResult;

    /// <summary>
    /// The outcome is unknown: the deadline passed, the journal could not be written, or the entity stopped. The command may have been carried out;
    /// ask again.
    /// </summary>
    public sealed record Unavailable(string Reason) : AskResult
    {
        /// <summary>Whether the cluster store failed, in which case commands to its other entities will fail too.</summary>
        public bool IsStoreFault { get; init; }

        /// <summary>Whether the entity's stream contains data that only a newer version of Fabric can read.</summary>
        public bool NeedsNewerVersion { get; init; }
    }
}

/// <summary>The outcome of an <see cref="Effect.Ask"/>, delivered to the asking entity as a command.</summary>
/// <param name="From">The entity that was asked.</param>
/// <param name="Attempt">The attempt number that the effect carried; an entity ignores outcomes of earlier attempts.</param>
public sealed record AskOutcome(PersistenceId From, int Attempt, AskResult Result) : ICommand;
