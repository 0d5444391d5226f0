using Akka.Actor;

namespace Fabric.Actors;

/// <summary>The sender of an ask. Only the first <see cref="AskResult"/> that it receives counts.</summary>
/// <remarks>It replaces Akka's Ask, whose deadline is a timer of the thread pool; see <see cref="AskDeadlines"/>.</remarks>
internal sealed class AskSenderRef(IActorRefProvider provider, Action<AskResult> onResult) : MinimalActorRef
{
    private static readonly ActorPath s_path = new RootActorPath(Address.AllSystems, "/asker");

    public override IActorRefProvider Provider => provider;

    public override ActorPath Path => s_path;

    public bool IsDone { get; private set; }

    /// <summary>Ends the ask, because the answer is not needed any more.</summary>
    public void Cancel() => TellInternal(new AskResult.Unavailable("the caller cancelled the request"), Nobody.Instance);

    protected override void TellInternal(object message, IActorRef sender)
    {
        if (IsDone || message is not AskResult result)
            return;
        IsDone = true;
        onResult(result);
    }
}
