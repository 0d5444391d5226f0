namespace Fabric.HistoryServer;

/// <summary>Moves a day's single entries of the index into packs, and merges packs whose ranges overlap.</summary>
/// <remarks>It deletes an object only after its entries are stored in a newer one. So it may be killed at any step, and replicas may run it at once.</remarks>
internal static class IndexPacker
{
    /// <summary>Ends a run that uploads or another replica keep giving work.</summary>
    private const int MaxRounds = 100;

    /// <param name="day">The day's folder.</param>
    /// <returns>False if work is left.</returns>
    public static async Task<bool> PackAsync(IObjectStore store, string day, CancellationToken cancellationToken)
    {
        for (var round = 0; round < MaxRounds; round++)
        {
            var (kept, overlapping) = Partition(await IndexPack.ListAsync(store, day, cancellationToken));
            var singles = await store.ListAsync($"{day}addresses/", cancellationToken).Concat(store.ListAsync($"{day}pods/", cancellationToken))
                .Select(found => found.Key[day.Length..]).Take(IndexPack.MaxEntries / 2).ToHashSetAsync(null, cancellationToken);
            if (singles.Count <= NodeIndex.MaxSingleEntries && overlapping.Count == 0)
                return true;

            var (entries, consumed) = (singles.ToList(), singles.Select(entry => day + entry).ToList());
            foreach (var pack in overlapping.TakeWhile(_ => entries.Count < IndexPack.MaxEntries))
            {
                entries.AddRange(await pack.ReadAsync(store, "", cancellationToken) ?? []);
                consumed.Add(pack.Key);
            }
            foreach (var additions in entries.GroupBy(entry => PackFor(entry, kept)))
            {
                var earlier = additions.Key is null ? null : await additions.Key.ReadAsync(store, "", cancellationToken);
                await IndexPack.WriteAsync(store, day, additions.Concat(earlier ?? []), singles, cancellationToken);
                await store.DeleteAsync(additions.Key is { } replaced ? [replaced.Key] : [], cancellationToken);
            }
            await store.DeleteAsync(consumed, cancellationToken);
        }
        return false;
    }

    /// <returns>The largest packs that don't overlap each other, in order, and the remaining ones.</returns>
    private static (List<IndexPack> Kept, List<IndexPack> Overlapping) Partition(List<IndexPack> packs)
    {
        var (kept, overlapping) = (new List<IndexPack>(), new List<IndexPack>());
        foreach (var pack in packs.OrderByDescending(pack => pack.SizeBytes).ThenBy(pack => pack.Key, StringComparer.Ordinal))
            (kept.Exists(pack.Overlaps) ? overlapping : kept).Add(pack);
        return ([.. kept.OrderBy(pack => pack.First, StringComparer.Ordinal).ThenBy(pack => pack.Last, StringComparer.Ordinal)], overlapping);
    }

    /// <returns>The pack that can take the entry without then overlapping another; null if there is no pack.</returns>
    private static IndexPack? PackFor(string entry, List<IndexPack> packs) => IndexPack.BoundOf(entry) is var bound
        && packs.FindLast(pack => string.CompareOrdinal(pack.First, bound) <= 0) is { } found ? found : packs.FirstOrDefault();
}
