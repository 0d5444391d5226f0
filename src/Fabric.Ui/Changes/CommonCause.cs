using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Ui.Changes;

/// <summary>Changes on several nodes that have the same cause, such as one policy update.</summary>
/// <param name="Cause">The cause as recorded by the first node that saw it; null if unknown.</param>
/// <param name="NodeGroups">The nodes, grouped by identical changes.</param>
public sealed record CommonCause(CauseEntry? Cause, ImmutableArray<(ImmutableArray<NodeName> Nodes, ImmutableArray<ChangeEntry> Changes)> NodeGroups)
{
    /// <summary>Whether this is routine pod churn, which is listed separately so that other changes stand out.</summary>
    public bool IsPodChurn => Cause is null || Cause.Entity.Kind == Port.PersistenceKind || Cause.Text.StartsWith("Pod ", StringComparison.Ordinal);

    /// <returns>Ordered by the time of the cause.</returns>
    public static ImmutableArray<CommonCause> Group(IEnumerable<DiffResult> nodes) =>
    [
        .. from node in nodes
           from part in node.Groups
           group (node.Node, part) by KeyOf(part.Cause) into byCause
           let first = byCause.MinBy(g => g.part.Cause?.Time)
           orderby first.part.Cause is null, first.part.Cause?.Time
           select new CommonCause(first.part.Cause,
           [
               .. byCause.OrderBy(g => g.Node != first.Node).ThenBy(g => g.Node).GroupBy(g => string.Join('\n', g.part.Changes.Where(c => c.Name.Length > 0)))
                   .Select(identical => (identical.Select(g => g.Node).ToImmutableArray(), identical.First().part.Changes)),
           ]),
    ];

    /// <summary>Whether every search word occurs in the cause, a node name or a change.</summary>
    public bool Matches(string[] words) => words.All(w => ContainsWord(Cause?.Text, w) || NodeGroups.Any(n => n.Nodes.Any(node => ContainsWord(node.Value, w))
        || n.Changes.Any(c => ContainsWord(c.Name, w) || ContainsWord(c.Text, w) || ContainsWord(c.Kind, w))));

    /// <summary>The grouping key. Cluster events have the same text on all nodes, and are grouped by it. Each pod interface is its own group.</summary>
    private static (string?, string?, string?) KeyOf(CauseEntry? cause) => cause is null ? default
        : (cause.Text, cause.ObjectRef?.ToString(), cause.Entity.Kind == Port.PersistenceKind ? cause.Entity.Value : cause.Entity.Kind);

    private static bool ContainsWord(string? text, string word) => text?.Contains(word, StringComparison.OrdinalIgnoreCase) == true;
}
