using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>Appends to the journal of Services. It decides nothing and has no state: the fold over that journal is <see cref="ServiceState"/>.</summary>
public sealed class ServiceRecorder : IEntity<ServiceRecorder.State>
{
    /// <param name="Change">Null: the reply only confirms that all earlier commands have finished.</param>
    public sealed record Record(ServicesChanged? Change) : ICommand;

    public sealed record State;

    public string Kind => ServiceEvents.Kind;

    // A failed append leaves no gap to record: the writer's next event is the difference from the journal's state.
    public StreamKind StreamKind => StreamKind.Decision;

    public string StateManifest => "left-out/1";

    public JsonTypeInfo<State> StateJson => ServiceStateJson.Default.State;

    public State Initial { get; } = new();

    public Decision Decide(State state, ICommand command, DateTimeOffset at) =>
        ((Record)command).Change is { } change ? Decision.Accept(change) : Decision.Nothing;

    public State Evolve(State state, IEvent e) => state;

    public IEnumerable<Effect> React(State state, IEvent e) => [];

    public IEnumerable<Effect> Resume(State state) => [];
}
