using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Sends commands to hosted entities.</summary>
/// <remarks>
/// Only the host appends events. It keeps each sender's order, handles one command at a time including its append, runs effects only after the append is
/// acknowledged, and resolves conflicts and unknown outcomes. The HostContract tests check these guarantees.
/// </remarks>
public interface IEntityHost
{
    Task<AskResult> AskAsync(PersistenceId to, ICommand command, AskContext context);

    void Tell(PersistenceId to, ICommand command, CorrelationId correlation, Causation? causation = null);

    /// <summary>Recovers an entity without a command, so that it resumes what it had left unfinished.</summary>
    void Activate(PersistenceId id);
}

/// <summary>Where a command comes from and how long its caller waits.</summary>
/// <param name="Deadline">After it the caller gets <see cref="AskResult.Unavailable"/>; the command may still be carried out.</param>
public sealed record AskContext(CorrelationId Correlation, TimeSpan Deadline, Causation? Causation = null, ObjectRef? ObjectRef = null)
{
    /// <summary>Whether the entity first replays the events that other agents have appended to its stream.</summary>
    public bool RefreshFirst { get; init; }
}
