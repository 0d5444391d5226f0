using System.Collections.Immutable;

namespace Fabric.Policy.Agent;

/// <summary>The cluster-wide objects that an agent watches in the Kubernetes API.</summary>
/// <param name="Fault">Why they may be out of date, or null.</param>
public sealed record WatchedPolicyObjects(
    ImmutableArray<PolicyDefinition> Policies, ImmutableSortedDictionary<string, ImmutableSortedDictionary<string, string>> Namespaces, string? Fault);
