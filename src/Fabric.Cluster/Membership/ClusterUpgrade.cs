using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;
using static Fabric.Cluster.Membership;

namespace Fabric.Cluster;

/// <summary>Finalizes upgrades, which enables the new release's event formats, and rejects agents of earlier releases afterwards.</summary>
internal static class ClusterUpgrade
{
    public static Decision FinalizeUpgrade(State state, Command.FinalizeUpgrade upgrade, DateTimeOffset at)
    {
        if (state.EventLevel >= upgrade.Level)
            return Decision.AcceptAndReply(new Reply.Done());
        var lagging = state.UpgradeBlockers(upgrade.Level).ToList();
        return lagging.Count > 0
            ? Decision.Reject(RejectionCode.UpgradePending,
                $"the upgrade can't be finalized yet, because of {Abbreviate(lagging)}. Upgrade and start their agents, "
                + "or remove nodes that no longer exist (fabric node remove)")
            : Decision.AcceptAndReply(new Reply.Done(), new MembershipEvent.UpgradeFinalized(upgrade.By, upgrade.Level, upgrade.Reason, at));
    }

    /// <summary>Raises the format without the usual delay, where no release is left to roll back to.</summary>
    /// <returns>Null if the format stays.</returns>
    public static MembershipEvent.UpgradeFinalized? FinalizeAtOnce(State state, ImmutableArray<LeaseObservation> leases, DateTimeOffset at)
    {
        if (leases.IsEmpty)
            return null;
        var isNew = state.Members.IsEmpty && state.Former.IsEmpty;
        var readByAll = leases.Min(observation => observation.Lease.EventLevel);
        var level = isNew ? readByAll : Math.Min(readByAll, FormatLevel.OldestWritten);
        var reason = isNew ? "the cluster is new" : "this release writes no earlier format";
        return level > state.EventLevel && level >= FormatLevel.OldestWritten
            ? new MembershipEvent.UpgradeFinalized(state.Singleton?.Node ?? leases[0].Lease.Node, level, reason, at)
            : null;
    }

    /// <summary>Rejects an agent that can't read the cluster's event format, even if its lease is live. Its node keeps its allocations.</summary>
    public static void RejectOutdatedAgent(Member? member, NodeLeaseRecord lease, ImmutableArray<IEvent>.Builder events, DateTimeOffset at)
    {
        // The outdated agent's lease has replaced the member's. It has another uid if the node was reinstalled.
        if (member is null || (member.Uid == lease.Uid && member.Incarnation >= lease.Incarnation))
            return;
        var reason = OutdatedAgentMessage(lease.Version);
        if (member.Reason != reason)
            events.Add(new MembershipEvent.MemberUnreachable(member.Node, member.Incarnation, reason, at));
    }

    /// <summary>Updates the highest format level that all members can read, after one member has changed.</summary>
    public static State TrackLevel(State before, State after, NodeName changed, DateTimeOffset at)
    {
        var (oldLevel, newLevel) = (before.Members.GetValueOrDefault(changed)?.EventLevel, after.Members.GetValueOrDefault(changed)?.EventLevel);
        // Only a member that was at the minimum or is now below it can change it. This avoids scanning thousands of members for each event.
        if (before.CommonLevel is { } common && (oldLevel == newLevel || (oldLevel != common.Level && !(newLevel < common.Level))))
            return after;
        var level = after.Members.Values.Select(m => m.EventLevel).DefaultIfEmpty().Min();
        return level == before.CommonLevel?.Level ? after : after with { CommonLevel = level == 0 ? null : new CommonFormatLevel(level, at) };
    }

    /// <summary>What is wrong with an agent of an earlier release, and what to do.</summary>
    public static string OutdatedAgentMessage(string version) =>
        $"its agent runs release {version}, which can't join because the cluster's upgrade is final: install the release of the other nodes";
}

/// <summary>The highest event format level that all members can read.</summary>
/// <param name="Level">See <see cref="FormatLevel"/>.</param>
/// <param name="Since">By the clock of the node that observed it.</param>
public sealed record CommonFormatLevel(int Level, DateTimeOffset Since);
