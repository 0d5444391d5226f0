using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using Fabric.Archive;
using Fabric.Messages;

namespace Fabric.HistoryServer;

/// <summary>Indexes the archive's segments (files of a node's history): which nodes had a given pod or address on each day.</summary>
/// <remarks>
/// A new entry is only a key in the object store, so replicas can add entries without coordination, and a search lists a prefix. Many entries are kept in
/// packs instead, because each object takes an inode.
/// </remarks>
internal sealed class NodeIndex(IObjectStore store)
{
    /// <summary>An upload or a day with more entries has them in packs.</summary>
    public const int MaxSingleEntries = 100;

    private const string Folder = "index/", DayFormat = "yyyy-MM-dd";

    /// <summary>A longer node name continues in a subfolder, because a file's name has at most 255 bytes.</summary>
    private const int MaxNamePart = 190;

    private const int MaxSearchAttempts = 5;

    /// <summary>The folders of the days to which entries were added since they were packed.</summary>
    private readonly ConcurrentDictionary<string, bool> _unpackedDays = [];

    /// <param name="indexAllPods">True indexes all of the node's pods. False indexes only new ones, because the day's earlier segments cover the rest.</param>
    public async Task AddAsync(SegmentHeader header, bool indexAllPods, CancellationToken cancellationToken)
    {
        var node = string.Join($"/{IndexTerms.Terminator}", header.Id.Node.Value.Chunk(MaxNamePart).Select(part => new string(part)));
        var entries = header.AddedTerms.Union(indexAllPods ? header.InitialTerms : []).Select(term => $"{term}{IndexTerms.Terminator}{node}").ToList();
        if (entries.Count == 0)
            return;
        var day = FolderOf(DayOf(header.Id.From));
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = SegmentCatalog.Parallelism, CancellationToken = cancellationToken };
        try
        {
            await (entries.Count > MaxSingleEntries
                ? IndexPack.WriteAsync(store, day, entries, [], cancellationToken)
                : Parallel.ForEachAsync(entries, parallel, async (entry, token) => await store.PutAsync(day + entry, [], token)));
        }
        finally
        {
            _unpackedDays[day] = true;
        }
    }

    public async Task<NodeList> SearchAsync(string prefix, DateTimeOffset? since, DateTimeOffset? until, CancellationToken cancellationToken)
    {
        var days = (await store.ListFoldersAsync(Folder, cancellationToken))
            .Where(day => Compare(day, since ?? DateTimeOffset.MinValue) >= 0 && Compare(day, until ?? DateTimeOffset.MaxValue) <= 0);
        var names = await SegmentCatalog.CollectAsync(days, day => SearchDayAsync(FolderOf(day), prefix, cancellationToken));
        return new NodeList([.. names.Distinct().Where(name => NodeName.Validate(name) is null).Select(name => new NodeName(name)).Order()]);
    }

    /// <summary>Packs the days to which this replica has added entries. A day that fails does not hold up the others.</summary>
    /// <param name="allDays">Whether to include those that an earlier run or another replica may have left.</param>
    public async Task PackAsync(bool allDays, CancellationToken cancellationToken)
    {
        foreach (var day in allDays ? await store.ListFoldersAsync(Folder, cancellationToken) : [])
            _unpackedDays[FolderOf(day)] = true;
        ArchiveException? failure = null;
        foreach (var day in _unpackedDays.Keys.Order(StringComparer.Ordinal))
        {
            var isPacked = false;
            _unpackedDays.TryRemove(day, out _);
            try
            {
                isPacked = await IndexPacker.PackAsync(store, day, cancellationToken);
            }
            catch (ArchiveException e)
            {
                failure ??= e;
            }
            if (!isPacked)
                _unpackedDays[day] = true;
        }
        if (failure is not null)
            throw failure;
    }

    /// <summary>Deletes the days that end before a time.</summary>
    public async Task DeleteBeforeAsync(DateTimeOffset time, CancellationToken cancellationToken)
    {
        foreach (var day in (await store.ListFoldersAsync(Folder, cancellationToken)).Where(day => Compare(day, time) < 0))
            await store.DeleteFolderAsync(FolderOf(day), cancellationToken);
    }

    /// <summary>Rebuilds the index from all intact segments.</summary>
    /// <param name="progress">Called after each hour is indexed.</param>
    public async Task RebuildAsync(SegmentCatalog catalog, Action<DateTimeOffset> progress, CancellationToken cancellationToken)
    {
        foreach (var day in await store.ListFoldersAsync(Folder, cancellationToken))
            await DeleteDamagedPacksAsync(FolderOf(day), cancellationToken);
        var previous = new Dictionary<NodeName, SegmentId>();
        foreach (var hour in await catalog.ListHoursAsync(null, null, cancellationToken))
        {
            await foreach (var (id, _) in catalog.EnumerateHourAsync(null, hour, cancellationToken).OrderBy(segment => segment.Id.From))
            {
                if (await catalog.TryReadHeaderAsync(id, cancellationToken) is not { } header)
                    continue;
                var continuesDay = previous.TryGetValue(id.Node, out var before) && id.Follows(before) && DayOf(before.From) == DayOf(id.From);
                await AddAsync(header, !continuesDay, cancellationToken);
                if (continuesDay || id.IsSelfContained)
                    previous[id.Node] = id;
            }
            await PackAsync(allDays: false, cancellationToken);
            progress(hour);
        }
    }

    private static string DayOf(DateTimeOffset time) => time.UtcDateTime.ToString(DayFormat, CultureInfo.InvariantCulture);

    private static string FolderOf(string day) => $"{Folder}{day}/";

    private static int Compare(string day, DateTimeOffset time) => string.CompareOrdinal(day, DayOf(time));

    private static string NodeOf(string entry) => string.Concat(entry.Split(IndexTerms.Terminator).Skip(1).Select(part => part.TrimEnd('/')));

    /// <summary>Reads the single entries before the packs, because entries move in that direction.</summary>
    private async Task<List<string>> SearchDayAsync(string day, string prefix, CancellationToken cancellationToken)
    {
        var nodes = await store.ListAsync(day + prefix, cancellationToken).Select(found => NodeOf(found.Key)).ToHashSetAsync(null, cancellationToken);
        var read = new HashSet<string>();
        for (var attempt = 0; attempt < MaxSearchAttempts; attempt++)
        {
            var isComplete = true;
            foreach (var pack in (await IndexPack.ListAsync(store, day, cancellationToken)).Where(pack => pack.MayHave(prefix) && read.Add(pack.Key)))
            {
                var entries = await pack.ReadAsync(store, prefix, cancellationToken);
                nodes.UnionWith((entries ?? []).Select(NodeOf));
                isComplete &= entries is not null;
            }
            if (isComplete)
                return [.. nodes];
        }
        throw new ArchiveException(HttpStatusCode.ServiceUnavailable, "the index keeps changing; try again");
    }

    private async Task DeleteDamagedPacksAsync(string day, CancellationToken cancellationToken)
    {
        foreach (var pack in await IndexPack.ListAsync(store, day, cancellationToken))
        {
            try
            {
                await pack.ReadAsync(store, "", cancellationToken);
            }
            catch (ArchiveException e) when (e.InnerException is InvalidDataException)
            {
                await store.DeleteAsync([pack.Key], cancellationToken);
            }
        }
    }
}
