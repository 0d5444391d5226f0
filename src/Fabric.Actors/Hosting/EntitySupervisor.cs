using Akka.Actor;
using Akka.Actor.Internal;
using Akka.Event;

namespace Fabric.Actors;

/// <summary>The parent of a host's actors. It starts them, and restarts those that fail until their restart budget is spent.</summary>
/// <remarks>Each entity has a slot: the state that outlives its actor, such as queued requests and the restart budget.</remarks>
internal sealed class EntitySupervisor : UntypedActor, IWithTimers
{
    private readonly HostExtension _actors = HostExtension.Of(Context.System);
    private readonly Dictionary<IActorRef, EntitySlot> _children = [];

    public ITimerScheduler Timers { get; set; } = null!;

    // The mailbox of a stopped actor becomes dead letters, which the supervisor collects for the next actor.
    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(DeadLetter));

    protected override SupervisorStrategy SupervisorStrategy() => new Strategy(_children);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case EntitySlot { IsAlive: false, Host.IsStopped: false } slot:
                Start(slot);
                break;
            case DeadLetter { Message: Request } letter when _children.TryGetValue(letter.Recipient, out var slot):
                slot.Unhandled.Add(new Envelope(letter.Message, letter.Sender));
                break;
            case Terminated terminated when _children.Remove(terminated.ActorRef, out var slot):
                _actors.Unregister(terminated.ActorRef);
                slot.IsAlive = false;
                // The host has stopped. The next host resumes any unfinished work.
                if (slot.Host.IsStopped)
                {
                    slot.Host.OnActorStopped();
                    break;
                }
                slot.RequeueUnhandled();
                ReplaceOrRemove(slot);
                break;
        }
    }

    private void Start(EntitySlot slot)
    {
        // The timer would start this slot's actor again after the host has replaced the slot.
        Timers.Cancel(slot.Id);
        var actor = Context.ActorOf(Props.CreateBy(new Producer(slot)), slot.ActorName);
        Context.Watch(actor);
        _children[actor] = slot;
        _actors.Register(actor, slot);
        slot.IsAlive = true;
        slot.Actor = actor;
        slot.LastActive = slot.Host.Time.GetTimestamp();
        // A new actor replays the latest events before its first command, so no queued request needs another refresh.
        while (slot.Inbox.TryDequeue(out var waiting))
            actor.Tell((Request)waiting.Message with { RefreshFirst = false }, waiting.Sender);
    }

    /// <summary>Decides what follows an actor that has stopped: a new one now, a new one later, or none.</summary>
    private void ReplaceOrRemove(EntitySlot slot)
    {
        if (slot.Restarts.IsExhausted || slot.IsUnreadable)
        {
            while (slot.Inbox.TryDequeue(out var waiting))
            {
                slot.MailboxDepth--;
                waiting.Sender.Tell(slot.StopReason!);
            }
        }
        if (slot.Inbox.Count > 0 || slot.ResumesAfter == TimeSpan.Zero)
            Start(slot);
        else if (slot.ResumesAfter is { } due)
            Timers.StartSingleTimer(slot.Id, slot, due);
        else if (slot.StopReason is null || slot.Kind.Shared is not null && !slot.Restarts.IsExhausted)
            slot.Host.RemoveSlot(slot);
    }

    /// <summary>Restarts an actor that throws, until its budget is spent.</summary>
    /// <remarks>Akka's own limit depends on the wall clock.</remarks>
    private sealed class Strategy(Dictionary<IActorRef, EntitySlot> entities)
        : OneForOneStrategy(-1, -1, static _ => Directive.Restart, loggingEnabled: false)
    {
        public override void ProcessFailure(IActorContext context, bool restart, IActorRef child, Exception cause, ChildRestartStats stats,
            IReadOnlyCollection<ChildRestartStats> children)
        {
            var slot = entities[child];
            slot.Host.RecordFailure(slot, cause);
            if (slot.Restarts.IsExhausted)
                slot.Actor = null;
            base.ProcessFailure(context, !slot.Restarts.IsExhausted, child, cause, stats, children);
        }
    }

    private sealed class Producer(EntitySlot slot) : IIndirectActorProducer
    {
        public Type ActorType => typeof(EntityActor<>);

        public ActorBase Produce() => slot.Kind.CreateActor(slot);

        public void Release(ActorBase actor)
        {
        }
    }
}
