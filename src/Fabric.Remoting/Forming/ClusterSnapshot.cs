using System.Collections.Immutable;
using Akka.Actor;
using Fabric.Cluster;

namespace Fabric.Remoting;

/// <summary>What one agent sees in the store at one moment.</summary>
/// <param name="FoundingVersion">Of the founding record's lease; 0: there is none.</param>
/// <param name="IsFoundingFresh">Its writer has begun a moment ago, and may be about to say that it is up.</param>
/// <param name="Seats">By number.</param>
internal sealed record ClusterSnapshot(FoundingRecord Founding, long FoundingVersion, bool IsFoundingFresh, ImmutableArray<Seat> Seats)
{
    public static ClusterSnapshot Of(ImmutableArray<ObservedLease> leases)
    {
        var look = new ClusterSnapshot(new FoundingRecord(0, ""), 0, false, []);
        var seats = ImmutableArray.CreateBuilder<Seat>();
        foreach (var (lease, liveness) in leases)
        {
            var isAlive = liveness != LeaseLiveness.Expired;
            if (lease.Name == FoundingRecord.LeaseName)
            {
                look = look with
                {
                    Founding = RemotingJson.TryDecode(lease.Value, RemotingJson.Default.FoundingRecord) ?? look.Founding,
                    FoundingVersion = lease.Version,
                    IsFoundingFresh = isAlive,
                };
            }
            else if (SlotRecord.Number(lease.Name) is { } number)
            {
                var record = RemotingJson.TryDecode(lease.Value, RemotingJson.Default.SlotRecord);
                // Another version may write addresses that this one can't join by.
                if (record?.Address is not null && !ActorPath.TryParseAddress(record.Address, out _))
                    record = record with { Address = null };
                seats.Add(new Seat(number, lease.Version, record, isAlive));
            }
        }
        return look with { Seats = seats.ToImmutable() };
    }
}
