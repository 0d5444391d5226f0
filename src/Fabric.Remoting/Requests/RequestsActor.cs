using System.Security.Cryptography;
using Akka.Actor;

namespace Fabric.Remoting;

/// <summary>Accepts requests from other agents. A child actor serves each one for as long as the requester keeps reading.</summary>
internal sealed class RequestsActor : ReceiveActor
{
    /// <summary>Agents of all releases select the actor by this name.</summary>
    public const string Name = "answers";

    /// <summary>The status of an aborted response, so that the requester does not mistake it for a complete one.</summary>
    public const int AbortedStatus = 410;

    /// <summary>The limit on concurrent requests from all agents together. Each buffers at most two chunks of its response.</summary>
    public const int MaxRequests = 32;

    /// <summary>The separate limit on subscriptions (<see cref="IRemoteRequestHandler.IsSubscription"/>): a few per member and per client of this member.</summary>
    public const int MaxSubscriptions = 2048;

    private readonly Dictionary<long, (IActorRef Actor, bool IsSubscription)> _responses = [];

    public RequestsActor(IRemoteRequestHandler handler)
    {
        Receive<RemoteMessage.Request>(request =>
        {
            var isSubscription = handler.IsSubscription(request.Text);
            if (_responses.Values.Count(a => a.IsSubscription == isSubscription) >= (isSubscription ? MaxSubscriptions : MaxRequests))
            {
                Sender.Tell(new RemoteMessage.Part(0, 503, true, "this agent has too many concurrent requests; try again"u8.ToArray()));
                return;
            }
            // Random, so that a peer can't read another's response by guessing its id.
            var id = BitConverter.ToInt64(RandomNumberGenerator.GetBytes(8));
            var response = Context.ActorOf(Props.Create(() => new ResponseActor(handler, id, isSubscription)));
            Context.WatchWith(response, new ResponseStopped(id));
            _responses[id] = (response, isSubscription);
            response.Forward(request);
        });
        Receive<RemoteMessage.Pull>(pull => ForwardToResponse(pull.ResponseId, pull));
        Receive<RemoteMessage.Cancel>(cancel => ForwardToResponse(cancel.ResponseId, cancel));
        Receive<ResponseStopped>(ended => _responses.Remove(ended.ResponseId));
    }

    private void ForwardToResponse(long responseId, RemoteMessage message)
    {
        if (_responses.TryGetValue(responseId, out var entry))
            entry.Actor.Forward(message);
        else if (message is RemoteMessage.Pull)
            Sender.Tell(new RemoteMessage.Part(responseId, AbortedStatus, true, "the response expired before it was read; try again"u8.ToArray()));
    }

    private sealed record ResponseStopped(long ResponseId);
}
