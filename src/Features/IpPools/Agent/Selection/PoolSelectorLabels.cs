using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;

namespace Fabric.IpPools.Agent;

/// <summary>The labels that pools select a pod by. Each set is null while it can't be read, and then a match may be unknown.</summary>
internal sealed record PoolSelectorLabels(string Namespace, ImmutableSortedDictionary<string, string>? NsLabels,
    ImmutableSortedDictionary<string, string>? PodLabels, ImmutableSortedDictionary<string, string>? NodeLabels)
{
    private static readonly ConditionalWeakTable<string, LabelSelector> s_parsed = [];

    public static ImmutableSortedDictionary<string, string>? LabelsOf(IApiObject? o) =>
        o is null ? null : o.Metadata.Labels ?? ImmutableSortedDictionary<string, string>.Empty;

    public static bool? Matches(string selector, ImmutableSortedDictionary<string, string>? labels)
    {
        if (selector.Length == 0)
            return true;
        return labels is null ? null : Parse(selector).Matches(labels);
    }

    /// <returns>False if any selector does not match, even if another is unknown.</returns>
    public bool? Match(PoolSelection selection) =>
        MatchNamespace(selection.Namespaces) & Matches(selection.Pods, PodLabels) & Matches(selection.Nodes, NodeLabels);

    /// <summary>Names the selector that does not match.</summary>
    public string DescribeMismatch(PoolSelection selection)
    {
        if (MatchNamespace(selection.Namespaces) == false)
            return $"its namespaceSelector ({selection.Namespaces}) does not select the namespace {Namespace}";
        return Matches(selection.Pods, PodLabels) == false
            ? $"its podSelector ({selection.Pods}) does not select the pod"
            : $"its nodeSelector ({selection.Nodes}) does not select this node";
    }

    private static LabelSelector Parse(string selector) => s_parsed.GetValue(selector, SelectorText.ReadLabels);

    /// <summary>Matches a namespace selector. The label with the namespace's name is known without the API server.</summary>
    private bool? MatchNamespace(string selector) => Matches(selector, NsLabels
        ?? (Parse(selector).Requirements.All(label => label.Key == NamespaceLabels.Name) ? NamespaceLabels.Of(Namespace) : null));
}
