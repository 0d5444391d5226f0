using System.Collections.Immutable;

namespace Fabric.Policy;

/// <summary>The policies in audit mode that select a node's pods.</summary>
/// <param name="Pods">The policies that these pods would have without audit mode, by <see cref="PodPolicies.Key"/>. Their rules are in the node state.</param>
public sealed record AuditedPolicies(ImmutableArray<PolicyRef> Policies, ImmutableDictionary<string, PodPolicies> Pods)
{
    public static AuditedPolicies None { get; } = new([], ImmutableDictionary<string, PodPolicies>.Empty);
}
