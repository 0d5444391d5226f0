using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Commands that an entity decides in order, each on the state after the previous ones. All their events are one commit.</summary>
/// <remarks>
/// A rejection affects only its own command. It is not verified by reading a shared stream again, so the caller must be the stream's only writer, or set
/// <see cref="AskContext.RefreshFirst"/>. The commands must not wait for a topic.
/// </remarks>
public sealed record CommandBatch(ImmutableArray<BatchedCommand> Commands) : ICommand
{
    /// <summary>Limits the time for which a batch occupies the event loop.</summary>
    public const int MaxCommands = 500;

    /// <summary>A quarter of what every cluster store accepts in a commit. Only a single command may exceed it.</summary>
    private const int MaxBytes = 1 << 18;

    /// <summary>A typical envelope with its object reference.</summary>
    private const int EnvelopeBytes = 300;

    private static readonly AskResult s_cancelled = new AskResult.Unavailable("the request was cancelled");

    /// <param name="Results">One for each of the first commands, and at least one. The others did not fit into the commit, and must be sent again.</param>
    public sealed record Reply(ImmutableArray<AskResult> Results) : IReply;

    /// <returns>The events, each with the object of its command.</returns>
    internal (List<(IEvent Event, ObjectRef? Object)> Events, Reply Reply) Decide<TState>(
        IEntity<TState> entity, TState state, EventCatalog catalog, DateTimeOffset at)
        where TState : class
    {
        var (events, results, bytes) = (new List<(IEvent, ObjectRef?)>(), ImmutableArray.CreateBuilder<AskResult>(), 0);
        foreach (var (command, objectRef, cancellationToken) in Commands)
        {
            var decision = cancellationToken.IsCancellationRequested ? null : entity.Decide(state, command, at);
            if (decision is Decision.Accepted accepted)
            {
                bytes += accepted.Events.Sum(e => EnvelopeBytes + catalog.Encode(e).Length);
                if (bytes > MaxBytes && events.Count > 0)
                    break;
                events.AddRange(accepted.Events.Select(e => (e, objectRef)));
                state = accepted.Events.Aggregate(state, entity.Evolve);
            }
            results.Add(decision is null ? s_cancelled : ResultOf(decision));
        }
        return (events, new Reply(results.DrainToImmutable()));
    }

    /// <summary>The result that a decision has once its events are stored.</summary>
    public static AskResult ResultOf(Decision decision) => decision switch
    {
        Decision.Accepted accepted => new AskResult.Replied(accepted.Reply),
        Decision.Rejected rejected => new AskResult.Rejected(rejected.Reason),
        _ => throw new InvariantBrokenException($"a command in a batch can't wait: {decision}"),
    };
}

/// <param name="Object">The Kubernetes object that caused the command. Its events refer to it.</param>
/// <param name="CancellationToken">A cancelled command is skipped, also when the batch is decided again after a write conflict.</param>
public sealed record BatchedCommand(ICommand Command, ObjectRef? Object = null, CancellationToken CancellationToken = default);
