using System.Collections.Immutable;
using Fabric.Ui.State;

namespace Fabric.Ui.Map;

/// <summary>The pods in one box of the map: those of a node or of a namespace.</summary>
/// <param name="Problem">A short description of the group's problem; null if it is healthy.</param>
public sealed record MapGroup(Selection Id, ImmutableArray<MapPod> Pods, string Note, string? Problem)
{
    /// <summary>For a node, its paths to the other nodes.</summary>
    public string PathSummary { get; init; } = "";

    public static ImmutableArray<MapGroup> Of(ClusterMap map, bool byNamespace) => byNamespace
        ?
        [
            .. from pod in map.Pods
               orderby pod.Name
               group pod by pod.Namespace into ns
               orderby ns.Key
               select new MapGroup(new Selection(Selection.Namespace, ns.Key.Length > 0 ? ns.Key : "(none)"), [.. ns], FormatCount(ns.Count(), "pod"), null),
        ]
        : [.. map.Nodes.Select(n => new MapGroup(new Selection(Selection.Node, n.Node.Value), n.Pods, NoteOf(n), n.Problem) { PathSummary = n.PathSummary })];

    /// <summary>Formats a count with its noun, such as <c>3 pods</c>.</summary>
    public static string FormatCount(int number, string noun) => $"{number:n0} {noun}{(number == 1 ? "" : "s")}";

    private static string NoteOf(MapNode node) => node switch
    {
        { IsLoading: true } => "…",
        { HasJournal: true } => FormatCount(node.Pods.Length, "pod"),
        _ => "no journal",
    };
}
