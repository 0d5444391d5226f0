using System.Collections.Immutable;

namespace Fabric.Policy;

/// <summary>The policies in audit mode that select a node's pods.</summary>
/// <param name="Pods">What would hold for these pods without audit mode, by <see cref="PodPolicies.Key"/>. The node's state has their rules.</param>
public sealed record AuditedPolicies(ImmutableArray<PolicyRef> Policies, ImmutableDictionary<string, PodPolicies> Pods)
{
    public static AuditedPolicies None { get; } = new([], ImmutableDictionary<string, PodPolicies>.Empty);
}
