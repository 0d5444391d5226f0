using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Egress.Agent;

/// <summary>Assigns each EgressAddress a unique number, which its pods' packets carry between nodes.</summary>
/// <remarks>Only the leader writes this stream. Every node follows it, and evaluates the selectors for its own pods.</remarks>
public sealed class Egresses : IReplicatedEntity<Egresses.State>
{
    public const string PersistenceKind = "egress";

    public static ClusterStream<State> Stream { get; } = new(new Egresses(), IsShared: false);

    public abstract record Command : ICommand
    {
        private Command()
        {
        }

        /// <summary>Assigns a number to an EgressAddress, and records which pods it selects.</summary>
        /// <param name="Pods">See <see cref="EgressEvent.EgressSet"/>.</param>
        /// <param name="UsedVnis">The networks' VNIs. The number is sent as a tunnel key, which must differ from all of them.</param>
        public sealed record Set(string Name, string Uid, string Pods, ImmutableArray<Vni> UsedVnis) : Command;

        public sealed record Remove(string Uid, string Reason) : Command;

        /// <summary>Makes released numbers reusable whose quarantine has expired by the caller's clock, unless they were assigned since.</summary>
        public sealed record EndQuarantine(ImmutableSortedDictionary<EgressNumber, NumberQuarantine> Expired) : Command;
    }

    public abstract record Reply : IReply
    {
        private Reply()
        {
        }

        /// <summary>The state matches the command.</summary>
        public sealed record Done : Reply;
    }

    /// <param name="Name">The EgressAddress that had the number last.</param>
    public sealed record NumberQuarantine(string Name, DateTimeOffset Since);

    /// <param name="Objects">The EgressAddresses by number. No two have the same uid.</param>
    public sealed record State(
        ImmutableSortedDictionary<EgressNumber, EgressEvent.EgressSet> Objects,
        ImmutableSortedDictionary<EgressNumber, NumberQuarantine> Quarantined)
    {
        private NumberIndex? _index;

        public ImmutableSortedDictionary<EgressNumber, EgressEvent.EgressSet> Objects
        {
            get;
            init => (field, _index) = (value, null);
        } = Objects;

        [JsonPropertyName("resting")]
        public ImmutableSortedDictionary<EgressNumber, NumberQuarantine> Quarantined
        {
            get;
            init => (field, _index) = (value, null);
        } = Quarantined;

        /// <summary>Derived from the other properties, so snapshots omit it. Set it last in a <c>with</c>, because changing the others resets it.</summary>
        internal NumberIndex Index
        {
            get => _index ??= new(Objects.Values.DistinctBy(o => o.Uid).ToImmutableDictionary(o => o.Uid, o => o.Number, StringComparer.Ordinal),
            [
                .. Enumerable.Range(EgressNumber.Min, EgressNumber.Max).Select(n => new EgressNumber((ushort)n))
                    .Where(n => !Objects.ContainsKey(n) && !Quarantined.ContainsKey(n)),
            ]);
            init => _index = value;
        }

        public EgressEvent.EgressSet? Find(string uid) =>
            Index.ByUid.TryGetValue(uid, out var number) && Objects.GetValueOrDefault(number) is { } found && found.Uid == uid ? found : null;
    }

    /// <param name="Free">The numbers that are neither assigned nor quarantined.</param>
    internal sealed record NumberIndex(ImmutableDictionary<string, EgressNumber> ByUid, ImmutableSortedSet<EgressNumber> Free);

    public string Kind => PersistenceKind;

    public string StateManifest => "egresses-state/1";

    public JsonTypeInfo<State> StateJson => EgressStateJson.Default.EgressesState;

    public State Initial { get; } = new(
        ImmutableSortedDictionary<EgressNumber, EgressEvent.EgressSet>.Empty, ImmutableSortedDictionary<EgressNumber, NumberQuarantine>.Empty);

    public Decision Decide(State state, ICommand command, DateTimeOffset at) => command switch
    {
        Command.Set set => Set(state, set, at),
        Command.Remove remove => Done(state.Find(remove.Uid) is { } existing
            ? [new EgressEvent.EgressRemoved(existing.Number, existing.Name, remove.Reason, at)]
            : []),
        Command.EndQuarantine end => Done(
            end.Expired.Where(r => state.Quarantined.GetValueOrDefault(r.Key) == r.Value).Select(r => r.Key).ToImmutableArray()
                is { IsEmpty: false } expired ? [new EgressEvent.EgressQuarantineEnded(expired)] : []),
        _ => throw new UnreachableException(command.ToString()),
    };

    public State Evolve(State state, IEvent e) => e switch
    {
        EgressEvent.EgressSet x => new State(state.Objects.SetItem(x.Number, x), state.Quarantined.Remove(x.Number))
        {
            Index = new(state.Index.ByUid.SetItem(x.Uid, x.Number), state.Index.Free.Remove(x.Number)),
        },
        EgressEvent.EgressRemoved x => new State(state.Objects.Remove(x.Number), state.Quarantined.SetItem(x.Number, new NumberQuarantine(x.Name, x.At)))
        {
            Index = new(state.Index.ByUid.Remove(state.Objects.GetValueOrDefault(x.Number)?.Uid ?? ""), state.Index.Free.Remove(x.Number)),
        },
        EgressEvent.EgressQuarantineEnded x => state with
        {
            Quarantined = state.Quarantined.RemoveRange(x.Numbers),
            Index = state.Index with { Free = state.Index.Free.Union(x.Numbers.Where(number => !state.Objects.ContainsKey(number))) },
        },
        _ => throw new UnreachableException(e.ToString()),
    };

    public State Merge(StateMerge<State> merge)
    {
        var objects = merge.MergeEntries(s => s.Objects, egress => [egress.Uid]);
        return new State(objects, merge.MergeEntries(s => s.Quarantined).RemoveRange(objects.Keys));
    }

    public IEnumerable<Effect> React(State state, IEvent e) => [];

    public IEnumerable<Effect> Resume(State state) => [];

    private static Decision Set(State state, Command.Set set, DateTimeOffset at)
    {
        if (set.UsedVnis.Contains(EgressLayout.ReplyKey))
            return Refuse(EgressLayout.ReplyKey);
        if (state.Find(set.Uid) is { } existing)
        {
            return set.UsedVnis.Contains(existing.Number.TunnelKey) ? Refuse(existing.Number.TunnelKey)
                : Done(existing.Name == set.Name && existing.Pods == set.Pods ? [] : [existing with { Name = set.Name, Pods = set.Pods }]);
        }
        foreach (var number in state.Index.Free)
        {
            if (!set.UsedVnis.Contains(number.TunnelKey))
                return Done([new EgressEvent.EgressSet(number, set.Name, set.Uid, set.Pods, at)]);
        }
        return Decision.Reject(RejectionCode.PoolExhausted, string.Create(CultureInfo.InvariantCulture,
            $"the cluster has {state.Objects.Count} EgressAddress objects and {state.Quarantined.Count} recently deleted ones, and the limit is {EgressNumber.Max}: delete some"));

        static Decision Refuse(Vni vni) => Decision.Reject(RejectionCode.VniInUse,
            $"a network has VNI {vni}, which is reserved for egress IPs: give that network one below {EgressLayout.ReplyKey}");
    }

    private static Decision Done(ImmutableArray<IEvent> events) => new Decision.Accepted(events, new Reply.Done());
}
