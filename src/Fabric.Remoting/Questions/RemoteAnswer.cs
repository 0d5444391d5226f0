using Akka.Actor;

namespace Fabric.Remoting;

/// <summary>Asks another agent, and takes its answer part by part.</summary>
public static class RemoteAnswer
{
    /// <summary>
    /// For each part; an agent that is up says within 5 s that an answer goes on. Shorter than the command's own deadline, so that the reason arrives.
    /// </summary>
    private static readonly TimeSpan PartWithin = TimeSpan.FromSeconds(8);

    /// <param name="system">This agent's (<see cref="AgentClusterStatus.System"/>).</param>
    /// <param name="agent">Where the other one is reached.</param>
    /// <param name="begin">Called once before the first byte is written, with the status as in HTTP.</param>
    /// <exception cref="IOException">The agent does not answer, or stopped in the middle.</exception>
    public static async Task CopyAsync(
        ActorSystem system, Address agent, string question, Action<int> begin, Stream answer, CancellationToken cancellationToken)
    {
        var answers = system.ActorSelection($"{agent}/user/{AnswersActor.Name}");
        QuestionMessage wanted = new QuestionMessage.Ask(question);
        var hasBegun = false;
        while (true)
        {
            QuestionMessage.Part part;
            try
            {
                part = await answers.Ask<QuestionMessage.Part>(wanted, PartWithin, cancellationToken);
            }
            catch (Exception e) when (e is AskTimeoutException or OperationCanceledException)
            {
                if (wanted is QuestionMessage.Next next)
                    answers.Tell(new QuestionMessage.Enough(next.Answer));
                // A timeout and a cancellation may coincide, and callers expect only these two exceptions.
                cancellationToken.ThrowIfCancellationRequested();
                throw new IOException($"the agent at {agent.Host}:{agent.Port} did not answer within {PartWithin.TotalSeconds:0} s", e);
            }
            wanted = new QuestionMessage.Next(part.Answer);
            // The status is known with the first byte, or with the end.
            if (part.Data.IsEmpty && !part.IsLast)
                continue;
            if (!hasBegun)
                begin(part.Status);
            else if (part.Status == AnswersActor.Unfinished)
                throw new IOException($"the agent at {agent.Host}:{agent.Port} has given up in the middle of its answer");
            hasBegun = true;
            try
            {
                await answer.WriteAsync(part.Data, cancellationToken);
                await answer.FlushAsync(cancellationToken);
            }
            catch (Exception) when (!part.IsLast)
            {
                answers.Tell(new QuestionMessage.Enough(part.Answer));
                throw;
            }
            if (part.IsLast)
                return;
        }
    }
}
