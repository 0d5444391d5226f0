using Akka.Actor;
using Fabric.Messages;

namespace Fabric.Actors;

// The part of an entity's actor that replies to callers and carries out effects.
internal sealed partial class EntityActor<TState>
{
    private readonly SortedDictionary<string, List<IActorRef>> _waiters = new(StringComparer.Ordinal);

    private bool HasWaiters => _waiters.Values.Any(w => w.Exists(IsWaiting));

    private static bool IsWaiting(IActorRef asker) => asker is not AskerRef { IsDone: true } && !asker.IsNobody();

    private void Answer(AskResult result)
    {
        _current?.Sender.Tell(result);
        _current = null;
    }

    private void Wait(string topic)
    {
        var asker = _current!.Value.Sender;
        _current = null;
        if (!_waiters.TryGetValue(topic, out var waiters))
            _waiters[topic] = waiters = [];
        waiters.RemoveAll(w => !IsWaiting(w));
        if (IsWaiting(asker))
            waiters.Add(asker);
    }

    private void Answer(string topic, AskResult result)
    {
        if (_waiters.Remove(topic, out var waiters))
            waiters.ForEach(w => w.Tell(result));
    }

    private void Run(IEnumerable<Effect> effects, CorrelationId correlation, Causation? causation, long ordering)
    {
        foreach (var effect in effects)
        {
            switch (effect)
            {
                case Effect.Answer answer:
                    Answer(answer.Topic, new AskResult.Replied(answer.Reply));
                    break;
                case Effect.Refuse refuse:
                    Answer(refuse.Topic, new AskResult.Rejected(refuse.Reason));
                    break;
                case Effect.Ask ask:
                    // The outcome goes through the host, because this actor may be passivated by then.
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
                case Effect.Drive drive:
                    var driver = _host.Driver ?? throw new InvariantBrokenException($"{slot.Id} calls a driver, but the host has none");
                    driver.Start(new DriverRequest(slot.Id, drive.Call, correlation, causation, ordering));
                    break;
                default:
                    throw new InvariantBrokenException($"unknown effect {effect}");
            }
        }
    }

    private sealed record TimerFired(Request Request);
}
