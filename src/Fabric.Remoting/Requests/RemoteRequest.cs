using Akka.Actor;

namespace Fabric.Remoting;

/// <summary>Sends a request to another agent, and streams its response.</summary>
public static class RemoteRequest
{
    /// <summary>
    /// The timeout for each response chunk: longer than the 5 s keep-alive interval, and shorter than the CLI's timeout so that the user sees this error.
    /// </summary>
    private static readonly TimeSpan PartTimeout = TimeSpan.FromSeconds(8);

    /// <param name="system">This agent's actor system (<see cref="AgentClusterStatus.System"/>).</param>
    /// <param name="agent">The other agent's address.</param>
    /// <param name="setStatus">Called once with the HTTP status code, before the first byte is written.</param>
    /// <exception cref="IOException">The agent did not respond, or aborted its response.</exception>
    public static async Task SendAsync(
        ActorSystem system, Address agent, string request, Action<int> setStatus, Stream response, CancellationToken cancellationToken)
    {
        var server = system.ActorSelection($"{agent}/user/{RequestsActor.Name}");
        RemoteMessage message = new RemoteMessage.Request(request);
        var hasStarted = false;
        while (true)
        {
            RemoteMessage.Part part;
            try
            {
                part = await server.Ask<RemoteMessage.Part>(message, PartTimeout, cancellationToken);
            }
            catch (Exception e) when (e is AskTimeoutException or OperationCanceledException)
            {
                if (message is RemoteMessage.Pull pull)
                    server.Tell(new RemoteMessage.Cancel(pull.ResponseId));
                // A timeout and a cancellation may coincide, and callers expect only these two exceptions.
                cancellationToken.ThrowIfCancellationRequested();
                throw new IOException($"the agent at {agent.Host}:{agent.Port} did not answer within {PartTimeout.TotalSeconds:0} s", e);
            }
            message = new RemoteMessage.Pull(part.ResponseId);
            // Skip keep-alives. The status is valid only in a part with data, or in the last part.
            if (part.Data.IsEmpty && !part.IsLast)
                continue;
            if (!hasStarted)
                setStatus(part.Status);
            else if (part.Status == RequestsActor.AbortedStatus)
                throw new IOException($"the agent at {agent.Host}:{agent.Port} aborted its response; check its log and try again");
            hasStarted = true;
            try
            {
                await response.WriteAsync(part.Data, cancellationToken);
                await response.FlushAsync(cancellationToken);
            }
            catch (Exception) when (!part.IsLast)
            {
                server.Tell(new RemoteMessage.Cancel(part.ResponseId));
                throw;
            }
            if (part.IsLast)
                return;
        }
    }
}
