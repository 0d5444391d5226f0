using Akka.Actor;
using Fabric.Messages;

namespace Fabric.Actors;

// The part of an entity's actor that replies to callers and carries out effects.
internal sealed partial class EntityActor<TState>
{
    private readonly SortedDictionary<string, List<IActorRef>> _waiters = new(StringComparer.Ordinal);

    private bool HasWaiters => _waiters.Values.Any(w => w.Exists(IsWaiting));

    private static bool IsWaiting(IActorRef sender) => sender is not AskSenderRef { IsDone: true } && !sender.IsNobody();

    private void Reply(AskResult result)
    {
        _current?.Sender.Tell(result);
        _current = null;
    }

    private void AddWaiter(string topic)
    {
        var sender = _current!.Value.Sender;
        _current = null;
        if (!_waiters.TryGetValue(topic, out var waiters))
            _waiters[topic] = waiters = [];
        waiters.RemoveAll(w => !IsWaiting(w));
        if (IsWaiting(sender))
            waiters.Add(sender);
    }

    private void Reply(string topic, AskResult result)
    {
        if (_waiters.Remove(topic, out var waiters))
            waiters.ForEach(w => w.Tell(result));
    }

    private void RunEffects(IEnumerable<Effect> effects, CorrelationId correlation, Causation? causation, long ordering)
    {
        foreach (var effect in effects)
        {
            switch (effect)
            {
                case Effect.ReplyToWaiters reply:
                    Reply(reply.Topic, new AskResult.Replied(reply.Reply));
                    break;
                case Effect.RejectWaiters reject:
                    Reply(reject.Topic, new AskResult.Rejected(reject.Reason));
                    break;
                case Effect.Ask ask:
                    // The outcome goes through the entity host, because this actor may be passivated by then.
                    _host.Ask(ask.To, ask.Command, new AskContext(correlation, _host.Options.InternalAskDeadline, causation), result =>
                        _host.Tell(slot.Id, new AskOutcome(ask.To, ask.Attempt, result), correlation, causation));
                    break;
                case Effect.Tell tell:
                    _host.Tell(tell.To, tell.Command, correlation, causation);
                    break;
                case Effect.StartTimer timer:
                    Timers.StartSingleTimer(timer.Key, new TimerFired(new Request(timer.Command, correlation, causation)), timer.Due);
                    break;
                case Effect.CancelTimer cancel:
                    Timers.Cancel(cancel.Key);
                    break;
                case Effect.CallDriver driverCall:
                    var driver = _host.Driver ?? throw new InvariantBrokenException($"{slot.Id} calls a driver, but the host has none");
                    driver.Start(new DriverRequest(slot.Id, driverCall.Call, correlation, causation, ordering));
                    break;
                default:
                    throw new InvariantBrokenException($"unknown effect {effect}");
            }
        }
    }

    private sealed record TimerFired(Request Request);
}
