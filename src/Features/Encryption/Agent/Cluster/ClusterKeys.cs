using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;
using static Fabric.Encryption.ClusterKeyEvent;

namespace Fabric.Encryption.Agent;

/// <summary>The nodes' public WireGuard keys. No key belongs to two nodes.</summary>
/// <remarks>Each node publishes its own. The leader withdraws those of removed nodes, and decides when the pods' MTU allows for WireGuard's overhead.</remarks>
public sealed class ClusterKeys : IReplicatedEntity<ClusterKeys.State>
{
    public const string PersistenceKind = "encryption";

    public static ClusterStream<State> Stream { get; } = new(new ClusterKeys(), IsShared: true);

    public abstract record Command : ICommand
    {
        private Command()
        {
        }

        public sealed record Publish(KeysPublished Keys) : Command;

        /// <summary>Removes a node's keys, unless they belong to another host with the same name.</summary>
        public sealed record Withdraw(NodeRef Node, string Reason) : Command;

        /// <param name="Node">Null: every node.</param>
        public sealed record Rotate(NodeName? Node, string Reason) : Command;

        public sealed record SetMtu(bool IsReduced) : Command;
    }

    public sealed record Done : IReply;

    /// <param name="ExpiredKey">The key that an operator has asked to replace.</param>
    public sealed record Entry(KeysPublished Published, PublicKey? ExpiredKey = null);

    public sealed record State(ImmutableSortedDictionary<NodeName, Entry> Members, bool IsMtuReduced)
    {
        public Entry? Find(NodeName node, string uid) => Members.GetValueOrDefault(node) is { } entry && entry.Published.NodeUid == uid ? entry : null;
    }

    public string Kind => PersistenceKind;

    public string StateManifest => "encryption-state/1";

    public JsonTypeInfo<State> StateJson => ClusterKeysJson.Default.ClusterKeysState;

    public State Initial { get; } = new(ImmutableSortedDictionary<NodeName, Entry>.Empty, IsMtuReduced: false);

    public Decision Decide(State state, ICommand command, DateTimeOffset at) => command switch
    {
        Command.Publish { Keys: var keys } when FindKeyConflict(state, keys) is { } other => Decision.Reject(RejectionCode.KeyInUse,
            $"node {other} has the WireGuard key of node {keys.Node}: delete the copied key file, and restart the agent"),
        Command.Publish { Keys: var keys } => Accept(state.Members.GetValueOrDefault(keys.Node)?.Published == keys ? null : keys),
        Command.Withdraw { Node: var node } withdraw => Accept(state.Find(node.Node, node.Uid) is null ? null : new KeysWithdrawn(node.Node, withdraw.Reason)),
        Command.Rotate rotate => Rotate(state, rotate),
        Command.SetMtu set => Accept(set.IsReduced == state.IsMtuReduced ? null : new EncryptionMtuChanged(set.IsReduced)),
        _ => throw new UnreachableException(command.ToString()),
    };

    public State Evolve(State state, IEvent e) => e switch
    {
        KeysPublished x => state with { Members = state.Members.SetItem(x.Node, new Entry(x, state.Find(x.Node, x.NodeUid)?.ExpiredKey)) },
        KeysWithdrawn x => state with { Members = state.Members.Remove(x.Node) },
        KeyRotationRequested x => state with
        {
            Members = state.Members.SetItems(
                SelectEntries(state, x.Node).Select(m => KeyValuePair.Create(m.Published.Node, m with { ExpiredKey = NewestKey(m) }))),
        },
        EncryptionMtuChanged x => state with { IsMtuReduced = x.IsReduced },
        _ => throw new UnreachableException(e.ToString()),
    };

    public State Merge(StateMerge<State> merge) =>
        new(merge.MergeEntries(s => s.Members, entry => [.. entry.Published.Keys.Select(key => key.PublicKey)]), merge.MergeValue(s => s.IsMtuReduced));

    public IEnumerable<Effect> React(State state, IEvent e) => [];

    public IEnumerable<Effect> Resume(State state) => [];

    private static Decision Rotate(State state, Command.Rotate rotate) => SelectEntries(state, rotate.Node).ToList() is [_, ..] selected
        ? Accept(selected.TrueForAll(m => m.ExpiredKey == NewestKey(m)) ? null : new KeyRotationRequested(rotate.Reason, rotate.Node))
        : Decision.Reject(RejectionCode.UnknownNode,
            $"{(rotate.Node is { } node ? $"node {node} has no" : "no node has a")} WireGuard key: see fabric mesh, and the option encryption");

    private static IEnumerable<Entry> SelectEntries(State state, NodeName? node) => state.Members.Values.Where(m => node is null || m.Published.Node == node);

    private static PublicKey? NewestKey(Entry entry) => entry.Published.Keys.LastOrDefault()?.PublicKey;

    private static NodeName? FindKeyConflict(State state, KeysPublished keys) => state.Members.Values.Select(m => m.Published)
        .FirstOrDefault(other => other.Node != keys.Node && other.Keys.Any(key => keys.Keys.Any(own => own.PublicKey == key.PublicKey)))?.Node;

    private static Decision Accept(IEvent? e) => new Decision.Accepted(e is null ? [] : [e], new Done());
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ClusterKeys.State), TypeInfoPropertyName = "ClusterKeysState")]
internal sealed partial class ClusterKeysJson : JsonSerializerContext;
