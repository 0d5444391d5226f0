using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>The pods that an egress gateway policy or a pod pool selects, without the labels that only Cilium gives to pods.</summary>
internal sealed record PodScope(ObjectSelector Namespaces, ObjectSelector Pods)
{
    /// <param name="parent">It has the fields namespaceSelector and podSelector.</param>
    public static PodScope Read(SourceField parent)
    {
        var namespaces = (parent["namespaceSelector"].Selector() ?? Selectors.All).Requirements().ToList();
        var pods = new List<ObjectSelectorExpression>();
        foreach (var requirement in (parent["podSelector"].Selector() ?? Selectors.All).Requirements())
        {
            var key = requirement.Key!.Split(':') is ["k8s" or "any", var unprefixed] ? unprefixed : requirement.Key;
            if (key == PodSelection.NamespaceKey)
                namespaces.Add(requirement with { Key = Selectors.NamespaceName });
            else if (key.StartsWith(PodSelection.NamespaceLabelPrefix, StringComparison.Ordinal))
                namespaces.Add(requirement with { Key = key[PodSelection.NamespaceLabelPrefix.Length..] });
            else if (key == "io.kubernetes.pod.name" || key.StartsWith("io.cilium.k8s.", StringComparison.Ordinal)
                || key.Contains(':', StringComparison.Ordinal))
                throw parent["podSelector"].Refuse($"Only Cilium gives pods the label {key}.", "Give the pods a label of your own, and select that.");
            else
                pods.Add(requirement with { Key = key });
        }
        return new PodScope(Selectors.Of(namespaces), Selectors.Of(pods));
    }

    /// <returns>One scope for the pods of both; null if there is none.</returns>
    public PodScope? Union(PodScope other) =>
        Namespaces.IsSameAs(other.Namespaces) && Selectors.Union([Pods, other.Pods]) is { } pods ? this with { Pods = pods }
        : Pods.IsSameAs(other.Pods) && Selectors.Union([Namespaces, other.Namespaces]) is { } namespaces ? this with { Namespaces = namespaces }
        : null;
}
