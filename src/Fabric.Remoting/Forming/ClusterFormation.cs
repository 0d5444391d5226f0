using System.Collections.Immutable;

namespace Fabric.Remoting;

/// <summary>Decides whether an agent joins, founds or leaves an Akka cluster, so that all agents converge on the one with the highest epoch.</summary>
/// <remarks>The epoch is incremented each time a cluster is founded. A slot is the numbered lease that a member holds in the cluster store.</remarks>
internal static class ClusterFormation
{
    /// <summary>The maximum number of seed nodes contacted at once. One reply is enough to join.</summary>
    private const int MaxSeedNodes = 5;

    /// <param name="epoch">The epoch of the cluster in which the agent is up; 0 if there is none.</param>
    /// <param name="joinsFirstSlot">
    /// Use only the lowest slot as seed node. After a split brain, any other member may be on the side that the agent left.
    /// </param>
    public static Step Decide(ClusterSnapshot snapshot, string node, long epoch, bool joinsFirstSlot = false)
    {
        // A slot record with a new epoch may arrive before that epoch's founding record.
        var newestEpoch = Math.Max(snapshot.Founding.Epoch, snapshot.Slots.Max(s => s.Record?.Epoch) ?? 0);
        if (epoch > 0)
            return epoch < newestEpoch ? new Step.Leave(newestEpoch) : new Step.NoChange();
        var members = snapshot.Slots
            .Where(s =>
                s is { IsAlive: true, Record: { Address: not null, HasLongLease: false } r } && r.Epoch == newestEpoch && newestEpoch > 0 && r.Node != node)
            .Select(s => s.Record!.Address!)
            .Take(joinsFirstSlot ? 1 : MaxSeedNodes)
            .ToImmutableArray();
        if (members.Length > 0)
            return new Step.Join(newestEpoch, members);
        // If this node is the founder but is not up, it has restarted and may found a cluster at once. Another founder may just be paused, so wait until its
        // lease expires.
        return !snapshot.IsFoundingLeaseLive || snapshot.Founding.Node == node ? new Step.FoundCluster(newestEpoch + 1) : new Step.NoChange();
    }

    /// <summary>Detects a split brain: whether the live member with the lowest slot in this epoch is missing from this agent's gossip.</summary>
    public static bool IsSplitFromFirstSlot(ClusterSnapshot snapshot, long epoch, ImmutableArray<string> members) =>
        epoch > 0
        && snapshot.Slots.FirstOrDefault(s => s.IsAlive && s.Record?.Epoch == epoch) is { Record: { } first } && !members.Contains(first.Node);

    public abstract record Step
    {
        private Step()
        {
        }

        /// <summary>There is nothing to do before something changes.</summary>
        public sealed record NoChange : Step;

        /// <param name="SeedNodes">The addresses of the seed nodes.</param>
        public sealed record Join(long Epoch, ImmutableArray<string> SeedNodes) : Step;

        public sealed record FoundCluster(long Epoch) : Step;

        /// <summary>Another cluster has been founded since.</summary>
        public sealed record Leave(long Epoch) : Step;
    }
}
