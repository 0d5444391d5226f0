using System.Collections.Immutable;

namespace Fabric.Policy.Agent;

/// <summary>What an agent follows in the Kubernetes API for all nodes.</summary>
/// <param name="Fault">Why it may be out of date; or null.</param>
public sealed record FollowedPolicies(
    ImmutableArray<PolicyDefinition> Policies, ImmutableSortedDictionary<string, ImmutableSortedDictionary<string, string>> Namespaces, string? Fault);
