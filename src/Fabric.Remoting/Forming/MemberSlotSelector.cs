using System.Security.Cryptography;
using System.Text;

namespace Fabric.Remoting;

/// <summary>Chooses an agent's member slot (a numbered lease to join the Akka cluster): its previous slot, or else a free one.</summary>
/// <remarks>The first slots are control slots, whose members decide which side survives a network partition. They are filled first.</remarks>
internal sealed record MemberSlotSelector(int Slots, int MaxControlSlots)
{
    private int ControlSlots => Math.Min(Slots, MaxControlSlots);

    public bool IsControl(int slot) => slot < ControlSlots;

    /// <returns>The slot's number and the version of its lease (0 without a lease); null if all slots are taken.</returns>
    public (int Number, long Version)? Choose(ClusterSnapshot snapshot, string node)
    {
        var currentSlot = snapshot.Slots.FirstOrDefault(s => s.Record?.Node == node && s.Number < Slots);
        if (currentSlot is not null && !ShouldPromote(snapshot, currentSlot.Number, node))
            return (currentSlot.Number, currentSlot.Version);
        return FindFree(snapshot, 0, ControlSlots, node) ?? FindFree(snapshot, ControlSlots, Slots, node);
    }

    /// <summary>
    /// Whether an ordinary member should move to a vacant control slot. Otherwise the number of control members would shrink as nodes are removed. Only one
    /// agent moves at a time.
    /// </summary>
    public bool ShouldPromote(ClusterSnapshot snapshot, int slot, string node) =>
        !IsControl(slot)
        && snapshot.Slots.FirstOrDefault(s => s.IsAlive && !IsControl(s.Number))?.Number == slot
        && FindFree(snapshot, 0, ControlSlots, node) is not null;

    /// <summary>
    /// Whether a member may use a long, rarely renewed lease. Every member watches all slots, so renewal traffic grows quadratically. While the cluster has a
    /// live control member, only control members need short leases to show that it is alive.
    /// </summary>
    /// <param name="epoch">The generation number of the Akka cluster in which the member is up; 0 if there is none.</param>
    public bool MayUseLongLease(ClusterSnapshot snapshot, int slot, long epoch) =>
        !IsControl(slot) && epoch > 0 && snapshot.Slots.Any(s => s.IsAlive && IsControl(s.Number) && s.Record?.Epoch == epoch);

    /// <summary>Finds a free slot. Each agent starts at a different one, so that agents that start together do not all try the same one.</summary>
    private static (int, long)? FindFree(ClusterSnapshot snapshot, int first, int end, string node)
    {
        var taken = snapshot.Slots.Where(s => s.IsAlive).Select(s => s.Number).ToHashSet();
        var start = BitConverter.ToUInt32(SHA256.HashData(Encoding.UTF8.GetBytes(node)));
        for (var i = 0; i < end - first; i++)
        {
            var number = first + (int)((start + i) % (end - first));
            if (!taken.Contains(number))
                return (number, snapshot.Slots.FirstOrDefault(s => s.Number == number)?.Version ?? 0);
        }
        return null;
    }
}
