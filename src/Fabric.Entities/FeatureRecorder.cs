using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>Appends to a feature's own journal. It accepts every event and has no state: the feature replays that journal itself.</summary>
/// <param name="kind">The kind of the journal's only stream.</param>
/// <remarks>It journals no gap after a failed append, because the feature's next event includes the change that was lost.</remarks>
public sealed class FeatureRecorder(string kind) : IEntity<FeatureRecorder.State>
{
    /// <param name="Change">The event to append. If null, the reply only confirms that all earlier commands have finished.</param>
    public sealed record Record(IEvent? Change) : ICommand;

    public sealed record State;

    public string Kind => kind;

    public string StateManifest => "left-out/1";

    public JsonTypeInfo<State> StateJson => FeatureRecorderJson.Default.State;

    public State Initial { get; } = new();

    public Decision Decide(State state, ICommand command, DateTimeOffset at) =>
        ((Record)command).Change is { } change ? Decision.Accept(change) : Decision.Nothing;

    public State Evolve(State state, IEvent e) => state;

    public IEnumerable<Effect> React(State state, IEvent e) => [];

    public IEnumerable<Effect> Resume(State state) => [];
}

[JsonSerializable(typeof(FeatureRecorder.State))]
internal sealed partial class FeatureRecorderJson : JsonSerializerContext;
