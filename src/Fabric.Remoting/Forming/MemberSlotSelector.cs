using System.Security.Cryptography;
using System.Text;

namespace Fabric.Remoting;

/// <summary>Chooses an agent's member slot: its previous slot, or else a free one.</summary>
/// <remarks>The first slots are control slots, whose members decide which side survives a network partition. They are filled first.</remarks>
internal sealed record MemberSlotSelector(int Seats, int MostControlSeats)
{
    private int ControlSeats => Math.Min(Seats, MostControlSeats);

    public bool IsControl(int seat) => seat < ControlSeats;

    /// <returns>The slot's number and the version of its lease (0 without a lease); null if all slots are taken.</returns>
    public (int Number, long Version)? Choose(ClusterSnapshot look, string node)
    {
        var own = look.Seats.FirstOrDefault(s => s.Record?.Node == node && s.Number < Seats);
        if (own is not null && !MovesUp(look, own.Number, node))
            return (own.Number, own.Version);
        return Free(look, 0, ControlSeats, node) ?? Free(look, ControlSeats, Seats, node);
    }

    /// <summary>
    /// Whether an ordinary member should move to a vacant control slot. Otherwise the number of control members would shrink as nodes are removed. Only one
    /// agent moves at a time.
    /// </summary>
    public bool MovesUp(ClusterSnapshot look, int seat, string node) =>
        !IsControl(seat)
        && look.Seats.FirstOrDefault(s => s.IsAlive && !IsControl(s.Number))?.Number == seat
        && Free(look, 0, ControlSeats, node) is not null;

    /// <summary>
    /// Whether a member may hold a long lease. Every member watches all slots, so the renewals cost the square of their number. Only the control members must
    /// show that the cluster is alive, as long as one of them is in it.
    /// </summary>
    /// <param name="epoch">Of the cluster that the member is up in; 0: in none.</param>
    public bool MayRenewRarely(ClusterSnapshot look, int seat, long epoch) =>
        !IsControl(seat) && epoch > 0 && look.Seats.Any(s => s.IsAlive && IsControl(s.Number) && s.Record?.Epoch == epoch);

    /// <summary>Each agent starts searching at a different slot, so that a hundred agents that start at once do not all try the same one.</summary>
    private static (int, long)? Free(ClusterSnapshot look, int first, int end, string node)
    {
        var taken = look.Seats.Where(s => s.IsAlive).Select(s => s.Number).ToHashSet();
        var start = BitConverter.ToUInt32(SHA256.HashData(Encoding.UTF8.GetBytes(node)));
        for (var i = 0; i < end - first; i++)
        {
            var number = first + (int)((start + i) % (end - first));
            if (!taken.Contains(number))
                return (number, look.Seats.FirstOrDefault(s => s.Number == number)?.Version ?? 0);
        }
        return null;
    }
}
