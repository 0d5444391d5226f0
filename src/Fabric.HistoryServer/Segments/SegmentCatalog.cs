using System.Collections.Concurrent;
using Fabric.Archive;
using Fabric.Messages;

namespace Fabric.HistoryServer;

/// <summary>Finds and reads segments, the uploaded time slices of a node's history. It caches nothing, so all replicas agree.</summary>
internal sealed class SegmentCatalog(IObjectStore store, TimeProvider time) : ISegmentSource, IDisposable
{
    /// <summary>The maximum number of concurrent storage requests per operation.</summary>
    public const int Parallelism = 16;

    /// <summary>For a shorter range, trying each hour is cheaper than listing those that exist.</summary>
    private static readonly TimeSpan s_shortRange = TimeSpan.FromDays(1);

    /// <summary>After a restart, all agents ask for their newest segment's header at once.</summary>
    private readonly MemoryBudget _headerReads = new(Segment.MaxBytes >> 20);

    /// <summary>Oldest first, without the segments that are contained in another one.</summary>
    public static List<StoredSegment> WithoutCovered(IEnumerable<StoredSegment> segments)
    {
        var kept = new List<StoredSegment>();
        foreach (var segment in segments.OrderBy(s => (s.Id.Series, s.Id.From)).ThenByDescending(s => s.Id.To))
        {
            if (kept is not [.., var last] || !last.Id.Covers(segment.Id))
                kept.Add(segment);
        }
        return kept;
    }

    public static async Task<List<TResult>> CollectAsync<T, TResult>(IEnumerable<T> items, Func<T, Task<List<TResult>>> read)
    {
        var all = new ConcurrentBag<List<TResult>>();
        await Parallel.ForEachAsync(items, new ParallelOptions { MaxDegreeOfParallelism = Parallelism }, async (item, _) => all.Add(await read(item)));
        return [.. all.SelectMany(part => part)];
    }

    /// <summary>The hours that may have segments, oldest first.</summary>
    public async Task<List<DateTimeOffset>> ListHoursAsync(DateTimeOffset? since, DateTimeOffset? until, CancellationToken cancellationToken)
    {
        var (first, last) = (SegmentId.HourOf(since ?? default), until ?? time.GetUtcNow() + SegmentReceiver.MaxClockSkew);
        var hours = last - first <= s_shortRange
            ? Enumerable.Range(0, Math.Max(0, (int)(last - first).TotalHours + 1)).Select(n => first.AddHours(n))
            : (await store.ListFoldersAsync(SegmentId.Folder, cancellationToken)).Select(SegmentId.ParseHour).OfType<DateTimeOffset>();
        return [.. hours.Where(hour => hour >= first && hour <= last).Order()];
    }

    public async Task<NodeList> ListNodesAsync(DateTimeOffset? since, DateTimeOffset? until, CancellationToken cancellationToken)
    {
        var nodes = new SortedDictionary<NodeName, NodeHours>();
        foreach (var hours in (await ListHoursAsync(since, until, cancellationToken)).Chunk(Parallelism))
        {
            var folders = await Task.WhenAll(hours.Select(hour => store.ListFoldersAsync(SegmentId.FolderOf(hour), cancellationToken)));
            foreach (var (hour, names) in hours.Zip(folders))
            {
                foreach (var node in names.Where(name => NodeName.Validate(name) is null).Select(name => new NodeName(name)))
                    nodes[node] = new NodeHours(node, nodes.GetValueOrDefault(node)?.First ?? hour, hour);
            }
        }

        // Report a node's first or last hour only if another node's history begins earlier or ends later.
        var (first, last) = (nodes.Values.Min(node => node.First), nodes.Values.Max(node => node.Last));
        var partialRanges = nodes.Values.Select(node => new NodeHours(node.Node, node.First > first ? node.First : null, node.Last < last ? node.Last : null));
        return new NodeList([.. nodes.Keys], [.. partialRanges.Where(node => (node.First ?? node.Last) is not null)]);
    }

    public async Task<SegmentList> ListAsync(NodeName node, DateTimeOffset? since, DateTimeOffset? until, CancellationToken cancellationToken)
    {
        var all = await CollectAsync(await ListHoursAsync(since, until, cancellationToken), hour => ListHourAsync(node, hour, cancellationToken));
        var segments = WithoutCovered(all.Where(segment => !(segment.Id.From > until)));
        foreach (var newest in segments.AsEnumerable().Reverse())
        {
            if (await TryReadHeaderAsync(newest.Id, cancellationToken) is { } intact)
                return new SegmentList([.. segments], intact.Identity);
        }
        return new SegmentList([.. segments], null);
    }

    /// <summary>All segments of an hour, node by node, including those contained in another one.</summary>
    /// <param name="node">Null for all.</param>
    public IAsyncEnumerable<StoredSegment> EnumerateHourAsync(NodeName? node, DateTimeOffset hour, CancellationToken cancellationToken) =>
        from found in store.ListAsync(SegmentId.FolderOf(hour) + (node is null ? "" : $"{node}/"), cancellationToken)
        let id = SegmentId.Parse(found.Key)
        where id is not null
        select new StoredSegment(id, found.SizeBytes);

    /// <summary>A node's segments of an hour, including those contained in another one.</summary>
    public async Task<List<StoredSegment>> ListHourAsync(NodeName node, DateTimeOffset hour, CancellationToken cancellationToken) =>
        await EnumerateHourAsync(node, hour, cancellationToken).ToListAsync(cancellationToken);

    /// <returns>Null if the node has none.</returns>
    public async Task<SegmentId?> FindLastAsync(NodeName node, CancellationToken cancellationToken)
    {
        var hours = await ListHoursAsync(null, null, cancellationToken);
        hours.Reverse();
        // Search the newest two hours first: nearly every node has a segment there.
        foreach (var batch in hours.Skip(2).Chunk(Parallelism).Prepend([.. hours.Take(2)]))
        {
            if ((await CollectAsync(batch, hour => ListHourAsync(node, hour, cancellationToken))).MaxBy(segment => segment.Id.To) is { } last)
                return last.Id;
        }
        return null;
    }

    public Task<byte[]?> ReadAsync(SegmentId id, CancellationToken cancellationToken) => store.GetAsync(id.Key, cancellationToken);

    /// <returns>Null if it is gone or damaged.</returns>
    public async Task<SegmentHeader?> TryReadHeaderAsync(SegmentId id, CancellationToken cancellationToken) =>
        (await ReadHeaderAsync(id, cancellationToken)).Header;

    /// <returns>Whether the segment exists, and its header if it is intact.</returns>
    public async Task<(bool Exists, SegmentHeader? Header)> ReadHeaderAsync(SegmentId id, CancellationToken cancellationToken)
    {
        using var memory = _headerReads.Open();
        return await store.GetAsync(id.Key, cancellationToken, memory) is { } bytes ? (true, Segment.TryParse(id, bytes, out _)?.Header) : (false, null);
    }

    public void Dispose() => _headerReads.Dispose();
}
