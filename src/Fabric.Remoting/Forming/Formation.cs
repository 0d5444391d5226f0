using System.Collections.Immutable;

namespace Fabric.Remoting;

/// <summary>There is one cluster: how an agent finds it, founds it when there is none, and leaves what is not it.</summary>
internal static class Formation
{
    /// <summary>Seeds that are asked at once; each of them is enough.</summary>
    private const int MostSeeds = 5;

    /// <param name="epoch">Of the cluster that the agent is up in; 0: in none.</param>
    /// <param name="joinsFirstPart">The agent's cluster has come apart, and any other member may still be of the part that it has left.</param>
    public static Step Decide(ClusterSnapshot look, string node, long epoch, bool joinsFirstPart = false)
    {
        // A member's record may be seen before the founding that it follows.
        var newest = Math.Max(look.Founding.Epoch, look.Seats.Max(s => s.Record?.Epoch) ?? 0);
        if (epoch > 0)
            return epoch < newest ? new Step.Leave(newest) : new Step.Stay();
        var members = look.Seats
            .Where(s => s is { IsAlive: true, Record: { Address: not null, IsRenewedRarely: false } r } && r.Epoch == newest && newest > 0 && r.Node != node)
            .Select(s => s.Record!.Address!)
            .Take(joinsFirstPart ? 1 : MostSeeds)
            .ToImmutableArray();
        if (members.Length > 0)
            return new Step.Join(newest, members);
        // Who has founded it and is up in none, has ended in between; anybody else may be paused, and has a lease's duration to go on.
        return !look.IsFoundingFresh || look.Founding.Node == node ? new Step.Found(newest + 1) : new Step.Stay();
    }

    /// <summary>Whether the first of those who are up in a cluster is not among the members that this agent knows of it.</summary>
    public static bool IsElsewhere(ClusterSnapshot look, long epoch, ImmutableArray<string> members) =>
        epoch > 0
        && look.Seats.FirstOrDefault(s => s.IsAlive && s.Record?.Epoch == epoch) is { Record: { } first } && !members.Contains(first.Node);

    public abstract record Step
    {
        private Step()
        {
        }

        /// <summary>There is nothing to do before something changes.</summary>
        public sealed record Stay : Step;

        /// <param name="Members">The addresses of some.</param>
        public sealed record Join(long Epoch, ImmutableArray<string> Members) : Step;

        public sealed record Found(long Epoch) : Step;

        /// <summary>Another cluster has been founded since.</summary>
        public sealed record Leave(long Epoch) : Step;
    }
}
