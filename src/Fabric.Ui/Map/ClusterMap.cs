using System.Collections.Immutable;

namespace Fabric.Ui.Map;

/// <summary>The cluster at a moment: who was where, and who had talked with whom in the hour before.</summary>
/// <param name="Talks">Null while they are still being judged.</param>
public sealed record ClusterMap(DateTimeOffset At, ImmutableArray<MapNode> Nodes, ImmutableArray<MapConnection>? Talks)
{
    /// <summary>Whether any node has recorded connections.</summary>
    public bool AreTalksKnown { get; init; } = true;

    /// <summary>Whether only the nodes' names are known yet.</summary>
    public bool IsOutline => Nodes.Any(n => n.IsAwaited);

    public IEnumerable<MapPod> Pods => Nodes.SelectMany(n => n.Pods);
}
