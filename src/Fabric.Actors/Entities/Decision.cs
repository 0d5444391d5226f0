using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>An entity's decision on a command.</summary>
public abstract record Decision
{
    private Decision()
    {
    }

    /// <summary>The events to append, perhaps none, and the reply that the caller gets once they are in the journal.</summary>
    public sealed record Accepted(ImmutableArray<IEvent> Events, IReply? Reply = null) : Decision;

    /// <summary>
    /// The events to append; the reply comes later, with the <see cref="Effect.ReplyToWaiters"/> or <see cref="Effect.RejectWaiters"/> that
    /// names the same topic (a key that the entity chooses). Every caller that waits for the topic then gets it.
    /// </summary>
    public sealed record Waiting(ImmutableArray<IEvent> Events, string Topic) : Decision;

    /// <summary>Declined: nothing is appended.</summary>
    public sealed record Rejected(Rejection Reason) : Decision;

    public static Decision Nothing { get; } = new Accepted([]);

    public static Decision Accept(params ReadOnlySpan<IEvent> events) => new Accepted([.. events]);

    public static Decision AcceptAndReply(IReply reply, params ReadOnlySpan<IEvent> events) => new Accepted([.. events], reply);

    public static Decision WaitFor(string topic, params ReadOnlySpan<IEvent> events) => new Waiting([.. events], topic);

    public static Decision Reject(RejectionCode code, string message) => new Rejected(new Rejection(code, message));
}
