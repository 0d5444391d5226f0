using Fabric.Entities;

namespace Fabric.Policy;

/// <summary>Locates a node's policy changes in its journal.</summary>
public static class ObservedPolicies
{
    /// <summary>The prefix of their stream names. A journal has one such stream, for its own node.</summary>
    public const string Prefix = $"{ClusterObserver.PersistenceKind}/{PoliciesChanged.StreamKind}/";
}
