using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>Records the flows that were programmed on a bridge. Its state is the set of installed flows, as the ids of their interned texts.</summary>
public sealed class FlowRecorder : IRecordEntity<FlowRecorder.State>
{
    public const string PersistenceKind = "flow";

    public static PersistenceId Id(string bridge) => new(PersistenceKind, bridge);

    /// <summary>Reports something that has already been done or found.</summary>
    public sealed record Record(FlowEvent Event) : ICommand;

    public sealed record State([property: Redact(Sensitive.FlowId)] ImmutableSortedSet<long> Programmed)
    {
        /// <summary>
        /// The texts of the flows programmed since recovery; the journal has the others. A <c>HistoryGap</c> event repeats them, because the event
        /// that introduced a text may have been lost in the gap.
        /// </summary>
        [JsonIgnore]
        public ImmutableSortedDictionary<long, string> Texts { get; init; } = ImmutableSortedDictionary<long, string>.Empty;
    }

    public string Kind => PersistenceKind;

    public string StateManifest => "flow-state/1";

    public JsonTypeInfo<State> StateJson => NodeStateJson.Default.FlowRecorderState;

    public State Initial { get; } = new(ImmutableSortedSet<long>.Empty);

    public Decision Decide(State state, ICommand command, DateTimeOffset at) => command switch
    {
        Record record => Decision.Accept(record.Event),
        _ => throw new UnreachableException(command.ToString()),
    };

    public State Evolve(State state, IEvent e) => e switch
    {
        FlowEvent.FlowsChanged changed => ApplyChange(state, changed),
        FlowEvent.HistoryGap gap => state with { Programmed = [.. gap.Programmed] },
        FlowEvent.FlowsReprogrammed or FlowEvent.DriftFound or FlowEvent.ForeignGroupsFound or FlowEvent.ForeignPortsFound => state,
        _ => throw new UnreachableException(e.ToString()),
    };

    public IEnumerable<Effect> React(State state, IEvent e) => [];

    public IEnumerable<Effect> Resume(State state) => [];

    public IEvent CreateGapEvent(State state, DateTimeOffset from, DateTimeOffset to, string reason) =>
        new FlowEvent.HistoryGap(from, to, reason, [.. state.Programmed])
        {
            Texts = [.. state.Texts.Where(t => state.Programmed.Contains(t.Key)).Select(t => (t.Key, t.Value))],
        };

    private static State ApplyChange(State state, FlowEvent.FlowsChanged changed)
    {
        var programmed = state.Programmed.Except(changed.Removed).Union(changed.Added);
        // The event also carries the texts of removed flows. Keeping those would leak memory for as long as the agent runs.
        var added = changed.Texts.Where(t => programmed.Contains(t.Id)).Select(t => KeyValuePair.Create(t.Id, t.Text));
        return new State(programmed) { Texts = state.Texts.RemoveRange(changed.Removed).SetItems(added) };
    }
}

/// <summary>A difference between the bridge's flows and the programmed ones that was found and not repaired (<c>--drift report</c>).</summary>
public sealed record FlowDrift(DateTimeOffset FoundAt, FlowEvent.DriftFound Found);
