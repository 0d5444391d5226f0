using System.Security.Cryptography;
using Akka.Actor;

namespace Fabric.Remoting;

/// <summary>Accepts requests from other agents. A child actor serves each one for as long as the requester keeps reading.</summary>
internal sealed class RequestsActor : ReceiveActor
{
    public const string Name = "answers";

    /// <summary>The status of an aborted response, so that the requester does not mistake it for a complete one.</summary>
    public const int AbortedStatus = 410;

    /// <summary>The limit on concurrent requests from all agents together. Each buffers at most two parts.</summary>
    public const int MaxRequests = 32;

    /// <summary>The separate limit on subscriptions (<see cref="IRemoteRequestHandler.IsSubscription"/>): a few per member and per client of this member.</summary>
    public const int MaxSubscriptions = 2048;

    private readonly Dictionary<long, (IActorRef Actor, bool IsSubscription)> _responses = [];

    public RequestsActor(IRemoteRequestHandler handler)
    {
        Receive<QuestionMessage.Ask>(ask =>
        {
            var isSubscription = handler.IsSubscription(ask.Text);
            if (_responses.Values.Count(a => a.IsSubscription == isSubscription) >= (isSubscription ? MaxSubscriptions : MaxRequests))
            {
                Sender.Tell(new QuestionMessage.Part(0, 503, true, "this agent has too many concurrent requests; try again"u8.ToArray()));
                return;
            }
            // Random, so that a peer can't read another's response by guessing its id.
            var id = BitConverter.ToInt64(RandomNumberGenerator.GetBytes(8));
            var response = Context.ActorOf(Props.Create(() => new ResponseActor(handler, id, isSubscription)));
            Context.WatchWith(response, new Ended(id));
            _responses[id] = (response, isSubscription);
            response.Forward(ask);
        });
        Receive<QuestionMessage.Next>(next => ForwardToResponse(next.Answer, next));
        Receive<QuestionMessage.Enough>(enough => ForwardToResponse(enough.Answer, enough));
        Receive<Ended>(ended => _responses.Remove(ended.ResponseId));
    }

    private void ForwardToResponse(long response, QuestionMessage message)
    {
        if (_responses.TryGetValue(response, out var known))
            known.Actor.Forward(message);
        else if (message is QuestionMessage.Next)
            Sender.Tell(new QuestionMessage.Part(response, AbortedStatus, true, "the response expired before it was read; try again"u8.ToArray()));
    }

    private sealed record Ended(long ResponseId);
}
