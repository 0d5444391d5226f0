using Fabric.Entities;

namespace Fabric.Policy;

/// <summary>Where a node's changes of policies are in its journal, and whom they are about.</summary>
public static class ObservedPolicies
{
    /// <summary>The beginning of their streams' names; a journal has one such stream, its node's.</summary>
    public const string Prefix = $"{ClusterObserver.PersistenceKind}/{PoliciesChanged.StreamKind}/";
}
