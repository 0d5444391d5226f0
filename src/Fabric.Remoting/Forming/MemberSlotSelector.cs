using System.Security.Cryptography;
using System.Text;

namespace Fabric.Remoting;

/// <summary>Which seat an agent takes: its own again, else one that nobody has.</summary>
/// <remarks>The first seats are control seats: their holders decide who goes on after a cut. They are taken before all others.</remarks>
internal sealed record MemberSlotSelector(int Seats, int MostControlSeats)
{
    private int ControlSeats => Math.Min(Seats, MostControlSeats);

    public bool IsControl(int seat) => seat < ControlSeats;

    /// <returns>The seat's number, and the version of its lease, 0 if there is none; null: all are taken.</returns>
    public (int Number, long Version)? Choose(ClusterSnapshot look, string node)
    {
        var own = look.Seats.FirstOrDefault(s => s.Record?.Node == node && s.Number < Seats);
        if (own is not null && !MovesUp(look, own.Number, node))
            return (own.Number, own.Version);
        return Free(look, 0, ControlSeats, node) ?? Free(look, ControlSeats, Seats, node);
    }

    /// <summary>
    /// Whether the holder of another seat is to take a control seat that nobody has any longer: without that they would become fewer
    /// with each node that is removed. One agent at a time does it.
    /// </summary>
    public bool MovesUp(ClusterSnapshot look, int seat, string node) =>
        !IsControl(seat)
        && look.Seats.FirstOrDefault(s => s.IsAlive && !IsControl(s.Number))?.Number == seat
        && Free(look, 0, ControlSeats, node) is not null;

    /// <summary>A hundred agents that start at once must not all try the same seat: each begins to look at another one.</summary>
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
