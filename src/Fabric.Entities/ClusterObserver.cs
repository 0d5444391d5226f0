using System.Diagnostics;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>Copies the events of one source stream, such as the cluster's membership, into the node's journal, in order and each at most once.</summary>
public sealed class ClusterObserver : IEntity<ClusterObserver.State>
{
    public const string PersistenceKind = "observed";

    public static PersistenceId Id(PersistenceId source) => new(PersistenceKind, source.Value);

    public sealed record Observe(IObservedEvent Event) : ICommand;

    /// <param name="Watermark">The source's sequence number of the last copied event.</param>
    public sealed record State(long Watermark);

    public sealed record Observed(long Watermark) : IReply;

    public string Kind => PersistenceKind;

    public string StateManifest => "observer-state/1";

    public JsonTypeInfo<State> StateJson => NodeStateJson.Default.ClusterObserverState;

    public State Initial { get; } = new(0);

    public Decision Decide(State state, ICommand command, DateTimeOffset at) => command switch
    {
        Observe observe when observe.Event.SequenceNr <= state.Watermark => Decision.AcceptAndReply(new Observed(state.Watermark)),
        Observe observe => Decision.AcceptAndReply(new Observed(observe.Event.SequenceNr), observe.Event),
        _ => throw new UnreachableException(command.ToString()),
    };

    public State Evolve(State state, IEvent e) => e switch
    {
        IObservedEvent observed => new State(observed.SequenceNr),
        _ => throw new UnreachableException(e.ToString()),
    };

    public IEnumerable<Effect> React(State state, IEvent e) => [];

    public IEnumerable<Effect> Resume(State state) => [];
}
