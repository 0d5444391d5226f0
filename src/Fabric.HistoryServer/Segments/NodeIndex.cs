using System.Globalization;
using Fabric.Archive;
using Fabric.Messages;

namespace Fabric.HistoryServer;

/// <summary>Indexes the archive's segments (files of a node's history): which nodes had a given pod or address on each day.</summary>
/// <remarks>
/// Each entry is only a key in the object store, so a search lists a prefix, whatever the number of nodes, and replicas can add entries without coordination.
/// </remarks>
internal sealed class NodeIndex(IObjectStore store)
{
    private const string Folder = "index/", DayFormat = "yyyy-MM-dd";

    /// <summary>A longer node name continues in a subfolder, because a file's name has at most 255 bytes.</summary>
    private const int MaxNamePart = 190;

    /// <param name="indexAllPods">True indexes all of the node's pods. False indexes only new ones, because the day's earlier segments cover the rest.</param>
    public Task AddAsync(SegmentHeader header, bool indexAllPods, CancellationToken cancellationToken)
    {
        var node = string.Join($"/{IndexTerms.Terminator}", header.Id.Node.Value.Chunk(MaxNamePart).Select(part => new string(part)));
        return Parallel.ForEachAsync(header.AddedTerms.Union(indexAllPods ? header.InitialTerms : []),
            new ParallelOptions { MaxDegreeOfParallelism = SegmentCatalog.Parallelism, CancellationToken = cancellationToken },
            async (term, token) => await store.PutAsync($"{Folder}{DayOf(header.Id.From)}/{term}{IndexTerms.Terminator}{node}", [], token));
    }

    public async Task<NodeList> SearchAsync(string prefix, DateTimeOffset? since, DateTimeOffset? until, CancellationToken cancellationToken)
    {
        var days = (await store.ListFoldersAsync(Folder, cancellationToken))
            .Where(day => Compare(day, since ?? DateTimeOffset.MinValue) >= 0 && Compare(day, until ?? DateTimeOffset.MaxValue) <= 0);
        var entries = await SegmentCatalog.CollectAsync(days, day => store.ListAsync($"{Folder}{day}/{prefix}", cancellationToken));
        var names = entries.Select(entry => string.Concat(entry.Key.Split(IndexTerms.Terminator).Skip(1).Select(part => part.TrimEnd('/'))));
        return new NodeList([.. names.Distinct().Where(name => NodeName.Validate(name) is null).Select(name => new NodeName(name)).Order()]);
    }

    /// <summary>Deletes the days that end before a time.</summary>
    public async Task DeleteBeforeAsync(DateTimeOffset time, CancellationToken cancellationToken)
    {
        foreach (var day in (await store.ListFoldersAsync(Folder, cancellationToken)).Where(day => Compare(day, time) < 0))
            await store.DeleteFolderAsync($"{Folder}{day}/", cancellationToken);
    }

    /// <summary>Rebuilds the index from all intact segments.</summary>
    /// <param name="progress">Called after each hour is indexed.</param>
    public async Task RebuildAsync(SegmentCatalog catalog, Action<DateTimeOffset> progress, CancellationToken cancellationToken)
    {
        var previous = new Dictionary<NodeName, SegmentId>();
        foreach (var hour in await catalog.ListHoursAsync(null, null, cancellationToken))
        {
            foreach (var (id, _) in (await catalog.ListHourAsync(null, hour, cancellationToken)).OrderBy(segment => segment.Id.From))
            {
                if (await catalog.TryReadAsync(id, cancellationToken) is not { } segment)
                    continue;
                var continuesDay = previous.TryGetValue(id.Node, out var before) && id.Follows(before) && DayOf(before.From) == DayOf(id.From);
                await AddAsync(segment.Header, !continuesDay, cancellationToken);
                if (continuesDay || id.IsSelfContained)
                    previous[id.Node] = id;
            }
            progress(hour);
        }
    }

    private static string DayOf(DateTimeOffset time) => time.UtcDateTime.ToString(DayFormat, CultureInfo.InvariantCulture);

    private static int Compare(string day, DateTimeOffset time) => string.CompareOrdinal(day, DayOf(time));
}
