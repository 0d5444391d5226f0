using System.Collections.Immutable;
using Akka.Actor;
using Fabric.Cluster;

namespace Fabric.Remoting;

/// <summary>A snapshot of the leases from which the Akka cluster forms: one names its founder, and each member holds one as its slot.</summary>
/// <param name="FoundingVersion">The version of the lease that names the founder; 0 if there is none.</param>
/// <param name="IsFoundingLeaseLive">Whether that lease is still live, in which case the founder may be about to report that it is up.</param>
/// <param name="Slots">The member slots, ordered by number.</param>
internal sealed record ClusterSnapshot(FoundingRecord Founding, long FoundingVersion, bool IsFoundingLeaseLive, ImmutableArray<ObservedSlot> Slots)
{
    public static ClusterSnapshot Of(ImmutableArray<ObservedLease> leases)
    {
        var snapshot = new ClusterSnapshot(new FoundingRecord(0, ""), 0, false, []);
        var slots = ImmutableArray.CreateBuilder<ObservedSlot>();
        foreach (var (lease, liveness) in leases)
        {
            var isAlive = liveness != LeaseLiveness.Expired;
            if (lease.Name == FoundingRecord.LeaseName)
            {
                snapshot = snapshot with
                {
                    Founding = RemotingJson.TryDecode(lease.Value, RemotingJson.Default.FoundingRecord) ?? snapshot.Founding,
                    FoundingVersion = lease.Version,
                    IsFoundingLeaseLive = isAlive,
                };
            }
            else if (SlotRecord.ParseSlotNumber(lease.Name) is { } number)
            {
                var record = RemotingJson.TryDecode(lease.Value, RemotingJson.Default.SlotRecord);
                // Another version may write addresses that this version can't use to join.
                if (record?.Address is not null && !ActorPath.TryParseAddress(record.Address, out _))
                    record = record with { Address = null };
                slots.Add(new ObservedSlot(number, lease.Version, record, isAlive));
            }
        }
        return snapshot with { Slots = slots.ToImmutable() };
    }
}
