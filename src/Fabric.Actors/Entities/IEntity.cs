using System.Text.Json.Serialization.Metadata;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>An event-sourced entity: five pure functions over a state.</summary>
/// <remarks>
/// No function takes a clock, a random number, a new id or I/O; time arrives with the command. The host runs the step
/// decide → append → evolve → react for one command at a time, also across the append. Instances hold no state of their own and
/// are shared by all entities of their kind.
/// </remarks>
public interface IEntity<TState>
    where TState : class
{
    /// <summary>The first part of the persistence id, for example <c>port</c>.</summary>
    string Kind { get; }

    /// <summary>The manifest of a stored state, for example <c>port-state/1</c>.</summary>
    string StateManifest { get; }

    /// <summary>The manifest for a snapshot of this state. A state that earlier releases would misread needs a different manifest.</summary>
    string ManifestOf(TState state) => StateManifest;

    /// <summary>Whether a state that is stored under this manifest can be read.</summary>
    bool CanRead(string manifest) => manifest == StateManifest;

    JsonTypeInfo<TState> StateJson { get; }

    TState Initial { get; }

    /// <summary>Whether the actor waits a while for further commands. Otherwise it is passivated as soon as it has none.</summary>
    bool StaysInMemory => true;

    /// <summary>Validates a command and decides which events to persist. A duplicate command yields no events and the same reply.</summary>
    /// <param name="at">The wall clock when the command arrived.</param>
    Decision Decide(TState state, ICommand command, DateTimeOffset at);

    /// <summary>Applies an event to the state. It must accept every event of this entity, without validation.</summary>
    TState Evolve(TState state, IEvent e);

    /// <summary>The effects to run after <paramref name="e"/> is persisted. Not called during replay.</summary>
    IEnumerable<Effect> React(TState state, IEvent e);

    /// <summary>The effects to run once after recovery, to resume unfinished work and restart timers.</summary>
    IEnumerable<Effect> Resume(TState state);
}

/// <summary>An entity that records external facts after they happen, and keeps running while its journal is unavailable.</summary>
public interface IRecordEntity<TState> : IEntity<TState>
    where TState : class
{
    /// <summary>Creates the event that ends a gap: a period whose events could not be persisted. It carries the full current state in their place.</summary>
    IEvent CreateGapEvent(TState state, DateTimeOffset from, DateTimeOffset to, string reason);
}

public static class EntityStates
{
    /// <summary>The manifest and the JSON contract of an entity's snapshots.</summary>
    public static (string Manifest, JsonTypeInfo Json) SnapshotContract<TState>(this IEntity<TState> entity)
        where TState : class => (entity.StateManifest, entity.StateJson);
}
