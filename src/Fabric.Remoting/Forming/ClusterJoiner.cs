using System.Text.Json;
using Akka.Actor;
using Akka.Cluster;
using Fabric.Cluster;
using Microsoft.Extensions.Logging;
using AkkaCluster = Akka.Cluster.Cluster;

namespace Fabric.Remoting;

/// <summary>Carries out <see cref="ClusterFormation"/> for one actor system: it joins the seed nodes in the store, or founds a cluster.</summary>
/// <param name="joinsFirstSlot">Whether the only seed node is the member with the lowest slot (membership lease), as after a split brain.</param>
internal sealed class ClusterJoiner(ClusterContext context, AkkaCluster cluster, RejoinGate gate, bool joinsFirstSlot)
{
    /// <summary>Joining takes seconds. Akka alone would wait forever for seed nodes that are gone.</summary>
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(15);

    private ClusterFormation.Step.Join? _join;
    private long _joinedAt;
    private long _foundedEpoch;

    /// <summary>The generation number of the cluster in which the system is up; 0 until then.</summary>
    public long Epoch { get; private set; }

    /// <summary>Whether Akka has been told to join, and the system is not up yet.</summary>
    public bool IsJoining => Epoch == 0 && (_join is not null || _foundedEpoch > 0);

    /// <inheritdoc cref="RejoinGate.Partition"/>
    public Partition? Partition => gate.Partition;

    /// <returns>Why the system must be replaced, or null.</returns>
    public async Task<string?> StepAsync(ClusterSnapshot snapshot, CancellationToken cancellationToken)
    {
        if (Epoch == 0 && cluster.SelfMember.Status is MemberStatus.Up or MemberStatus.WeaklyUp)
            Epoch = _foundedEpoch > 0 ? _foundedEpoch : EpochOfMembers(snapshot);
        switch (ClusterFormation.Decide(snapshot, context.Options.Node, Epoch, joinsFirstSlot))
        {
            case ClusterFormation.Step.Leave leave:
                return $"a new Akka cluster with epoch {leave.Epoch} has replaced the one with epoch {Epoch}: this agent joins the new cluster";
            // Once the old cluster has welcomed a system, Akka ignores further requests to join.
            case ClusterFormation.Step.Join join when _join is not null && _join.Epoch != join.Epoch:
            case ClusterFormation.Step.FoundCluster when _join is not null:
                return $"the Akka cluster with epoch {_join.Epoch} ended before this agent finished joining it";
            case ClusterFormation.Step.Join join
                when _foundedEpoch == 0 && (_join is null ? gate.MayJoin(snapshot) : !join.SeedNodes.SequenceEqual(_join.SeedNodes)):
                gate.Open();
                (_join, _joinedAt) = (join, context.Time.GetTimestamp());
                cluster.JoinSeedNodes(join.SeedNodes.Select(Address.Parse));
                break;
            case ClusterFormation.Step.FoundCluster found when _foundedEpoch == 0:
                await TryFoundClusterAsync(snapshot, found.Epoch, cancellationToken);
                break;
            default:
                break;
        }
        if (Epoch > 0 || _join is null || HasReachableMember() || context.Time.GetElapsedTime(_joinedAt) <= JoinTimeout)
            return null;
        context.Observations.Suspects.Add(
            snapshot.Slots.Where(s => s.Record?.Address is { } seed && _join.SeedNodes.Contains(seed)).Select(s => s.Record!.Node));
        return $"no seed node of the Akka cluster with epoch {_join.Epoch} has answered: this agent tries again";
    }

    private async Task TryFoundClusterAsync(ClusterSnapshot snapshot, long epoch, CancellationToken cancellationToken)
    {
        var record = JsonSerializer.SerializeToUtf8Bytes(new FoundingRecord(epoch, context.Options.Node), RemotingJson.Default.FoundingRecord);
        if (await context.Store.PutLeaseAsync(FoundingRecord.LeaseName, record, context.Options.LeaseDuration, snapshot.FoundingVersion, cancellationToken)
            is not LeaseOutcome.Done)
            return;
        gate.Open();
        _foundedEpoch = epoch;
        context.Log.LogInformation("remoting: founding a new Akka cluster with epoch {Epoch}", epoch);
        cluster.Join(cluster.SelfAddress);
    }

    /// <summary>
    /// Reads the epoch from the actual members' slots (their leases in the cluster store), because the seed nodes may have moved to another cluster before they
    /// replied.
    /// </summary>
    private long EpochOfMembers(ClusterSnapshot snapshot)
    {
        var members = cluster.State.Members.Select(m => (m.Address.ToString(), m.UniqueAddress.Uid)).ToHashSet();
        return snapshot.Slots.Select(s => s.Record is { Address: { } address } r && members.Contains((address, r.Uid)) ? r.Epoch : 0).DefaultIfEmpty().Max();
    }

    private bool HasReachableMember()
    {
        var state = cluster.State;
        return state.Members.Except(state.Unreachable).Any(m => m.Status is MemberStatus.Up && m.UniqueAddress != cluster.SelfUniqueAddress);
    }
}
