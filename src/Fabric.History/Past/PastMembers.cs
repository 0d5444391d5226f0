using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>The cluster's members as a node knew them at a past moment.</summary>
/// <param name="Source">The membership's stream.</param>
/// <param name="StopReason">Null if the state is complete. Otherwise names the first event that could not be applied, and why.</param>
public sealed record PastMembers(PersistenceId Source, Membership.State State, string? StopReason)
{
    /// <returns>Null if the node had not read the membership yet, or the journal has dropped it.</returns>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public static async Task<PastMembers?> ReadAsync(INodeJournal journal, long ordering, CancellationToken cancellationToken) =>
        await PastStreams.ReadAsync(journal, FollowedStreams.Membership, ordering, cancellationToken) is { } past
            ? new PastMembers(past.Source, past.State, past.StopReason) : null;

    /// <summary>The members, each with the pod CIDRs that this node routed to it.</summary>
    public ImmutableArray<MemberView> WithPodCidrs(NodeState node)
    {
        var cidrs = node.Tunnels.Values.ToDictionary(t => t.PeerUid, t => t.PodCidrs);
        if (node.Agent is { } agent)
            cidrs[agent.NodeUid] = node.PodCidrs;
        return MemberView.Of(State, uid => cidrs.GetValueOrDefault(uid, []));
    }
}
