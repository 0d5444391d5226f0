namespace Fabric.Datapath.Pipeline;

/// <summary>Checks that the core and features reserve no table, priority, bit or mark twice. Runs at agent startup, before any change.</summary>
public static class ReservationCheck
{
    /// <exception cref="InvalidOperationException">Reservations collide or are invalid. The message has a line for each problem.</exception>
    public static void Verify(IEnumerable<Reservations> owners)
    {
        var all = owners.SelectMany(owner => owner.Items).ToList();
        var problems = new List<string>();
        for (var i = 0; i < all.Count; i++)
        {
            if (ProblemOf(all[i], all) is { } problem)
                problems.Add($"{all[i]} {problem}");
            for (var earlier = 0; earlier < i; earlier++)
            {
                if (Collide(all[i], all[earlier]))
                    problems.Add($"{all[i]} collides with {all[earlier]}");
            }
        }
        if (problems.Count > 0)
        {
            throw new InvalidOperationException(
                $"the datapath's reservations are invalid; change the new ones (docs/ovs-pipeline.md lists those in use):\n{string.Join('\n', problems)}");
        }
    }

    private static string? ProblemOf(Reservation reservation, List<Reservation> all)
    {
        if (reservation.First > reservation.Last)
            return "is an empty range";
        if (reservation.Last > MaxOf(reservation.Kind))
            return $"exceeds the maximum of {MaxOf(reservation.Kind)}";
        if (reservation.Table is { } table && !all.Exists(other => other.Kind == NumberKind.Table && other.Contains(table)))
            return "is in a table that is not reserved";
        if (reservation.SharedWith is { } owner && !all.Exists(other => other.Owner == owner && Overlap(reservation, other)))
            return $"is shared with {owner}, which does not reserve it";
        return null;
    }

    private static uint MaxOf(NumberKind kind) => kind switch
    {
        // Open vSwitch uses table 254 itself, and 255 means all tables.
        NumberKind.Table => 253,
        NumberKind.CookieKind => 15,
        NumberKind.PacketMarkBit => 31,
        NumberKind.ConntrackZone => ushort.MaxValue,
        _ => uint.MaxValue,
    };

    private static bool Collide(Reservation first, Reservation other) => (first.Kind, other.Kind) switch
    {
        (NumberKind.PacketMark, NumberKind.PacketMarkBit) => SetsBit(first, other),
        (NumberKind.PacketMarkBit, NumberKind.PacketMark) => SetsBit(other, first),
        (NumberKind.Priority, NumberKind.Priority) => Overlap(first, other) && !MaySharePriority(first, other),
        _ => Overlap(first, other),
    };

    private static bool Overlap(Reservation first, Reservation other) =>
        first.Kind == other.Kind && first.Table == other.Table && first.Field == other.Field && first.First <= other.Last && other.First <= first.Last;

    /// <summary>An owner (the core or a feature) knows its own matches, so it may give disjoint flows the same priority.</summary>
    private static bool MaySharePriority(Reservation first, Reservation other) =>
        first.Owner == other.Owner || first.SharedWith == other.Owner || other.SharedWith == first.Owner;

    /// <summary>Whether any mark of a range has one of the bits set.</summary>
    private static bool SetsBit(Reservation marks, Reservation bits)
    {
        for (var bit = 0; bit < 32; bit++)
        {
            // The first mark has the bit, or counting up to the last mark carries into it.
            if (bits.Contains((uint)bit) && ((marks.First >> bit & 1) != 0 || marks.First >> bit != marks.Last >> bit))
                return true;
        }
        return false;
    }
}
