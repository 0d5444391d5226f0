using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>
/// Something to do once an event is in the journal. An effect is data; the host carries it out, perhaps twice, and returns the outcome to the entity
/// as a command.
/// </summary>
public abstract record Effect
{
    private Effect()
    {
    }

    /// <summary>Replies to every caller that waits for <paramref name="Topic"/>. There may be none left.</summary>
    public sealed record ReplyToWaiters(string Topic, IReply Reply) : Effect;

    /// <summary>Rejects every caller that waits for <paramref name="Topic"/>.</summary>
    public sealed record RejectWaiters(string Topic, Rejection Reason) : Effect;

    /// <summary>Asks another entity. The outcome returns as <see cref="AskOutcome"/> with the same attempt number.</summary>
    public sealed record Ask(PersistenceId To, ICommand Command, int Attempt) : Effect;

    /// <summary>Sends a command and expects no outcome.</summary>
    public sealed record Tell(PersistenceId To, ICommand Command) : Effect;

    /// <summary>Sends <paramref name="Command"/> to this entity after <paramref name="Due"/>; replaces a timer of the same key.</summary>
    public sealed record StartTimer(string Key, TimeSpan Due, ICommand Command) : Effect;

    public sealed record CancelTimer(string Key) : Effect;

    /// <summary>Calls the kernel or Open vSwitch. The driver sends the outcome back as a command.</summary>
    public sealed record CallDriver(IDriverCall Call) : Effect;
}

/// <summary>A call to the kernel or Open vSwitch, as a value. It names the object and the attempt, and is safe to carry out twice.</summary>
public interface IDriverCall;
