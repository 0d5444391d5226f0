using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>A change of another agent's Akka membership or reachability. Each node records its own observations.</summary>
public abstract record AgentEvent(PersistenceId Source, long SequenceNr, NodeName Node) : IObservedEvent
{
    private const string StreamKind = "agents";

    [JsonIgnore]
    public abstract string Description { get; }

    public static PersistenceId Stream(string cluster) => new(StreamKind, cluster);

    public string Describe() => $"{Source} #{SequenceNr}: {Description}";

    public sealed record AgentJoined(PersistenceId Source, long SequenceNr, NodeName Node) : AgentEvent(Source, SequenceNr, Node)
    {
        [JsonIgnore]
        public override string Description => $"the agent of {Node} has joined the others";
    }

    /// <param name="UnreachableFrom">The nodes that can't reach the agent.</param>
    public sealed record AgentUnreachable(PersistenceId Source, long SequenceNr, NodeName Node,
        [property: Redact(Sensitive.Node)] ImmutableArray<string> UnreachableFrom)
        : AgentEvent(Source, SequenceNr, Node)
    {
        [JsonIgnore]
        public override string Description => $"the agent of {Node} does not answer {string.Join(", ", UnreachableFrom)}";
    }

    public sealed record AgentReachable(PersistenceId Source, long SequenceNr, NodeName Node) : AgentEvent(Source, SequenceNr, Node)
    {
        [JsonIgnore]
        public override string Description => $"the agent of {Node} answers again";
    }

    /// <param name="UnreachableFrom">The nodes that could not reach the agent before its removal; empty if it left gracefully.</param>
    public sealed record AgentGone(PersistenceId Source, long SequenceNr, NodeName Node,
        [property: Redact(Sensitive.Node)] ImmutableArray<string> UnreachableFrom)
        : AgentEvent(Source, SequenceNr, Node)
    {
        [JsonIgnore]
        public override string Description => UnreachableFrom.IsEmpty
            ? $"the agent of {Node} has left the others"
            : $"the agent of {Node} is considered dead: it did not answer {string.Join(", ", UnreachableFrom)}";
    }
}
