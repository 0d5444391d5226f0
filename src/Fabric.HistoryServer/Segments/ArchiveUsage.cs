using System.Collections.Concurrent;
using System.Collections.Immutable;
using Fabric.Archive;
using Fabric.Messages;

namespace Fabric.HistoryServer;

/// <summary>The space that segments take in the storage.</summary>
internal readonly record struct Usage(long Bytes, long Files, long Folders)
{
    /// <summary>Segment sizes are rounded up to this file system block size. A folder takes a block too.</summary>
    public const int BlockBytes = 4096;

    public static Usage operator +(Usage one, Usage other) => new(one.Bytes + other.Bytes, one.Files + other.Files, one.Folders + other.Folders);

    public static Usage OfFile(long bytes) => new((bytes + BlockBytes - 1) / BlockBytes * BlockBytes, 1, 0);

    public static Usage Sum(IEnumerable<Usage> parts) => parts.Aggregate(default(Usage), (sum, part) => sum + part);
}

/// <summary>Measures the archive by hour and by node, and counts this replica's uploads between two measurements. Thread-safe.</summary>
internal sealed class ArchiveUsage(SegmentCatalog catalog, TimeProvider time)
{
    /// <summary>How many older hours each refresh measures again, to count segments that other replicas have added.</summary>
    private const int RemeasuredHours = 8;

    /// <summary>Only an hour's largest nodes are remembered, to bound the memory. The others are far below any quota.</summary>
    private const int MaxNodesPerHour = 32;

    private static readonly HourUsage s_emptyHour = new(new Usage(0, 0, 1), ImmutableDictionary<NodeName, Usage>.Empty, 0, null);

    private readonly ConcurrentDictionary<DateTimeOffset, HourUsage> _hours = [];

    public Usage Total => Usage.Sum(_hours.Select(hour => hour.Value.Total));

    public DateTimeOffset? Oldest => _hours.Where(hour => hour.Value.Total.Bytes > 0).Min(hour => (DateTimeOffset?)hour.Key);

    /// <summary>The largest number of nodes that an hour has.</summary>
    public int NodeCount => _hours.Select(hour => Math.Max(hour.Value.NodeCount, hour.Value.Nodes.Count)).DefaultIfEmpty().Max();

    public IEnumerable<NodeName> LargeNodes => _hours.SelectMany(hour => hour.Value.Nodes.Keys).Distinct();

    public Usage Of(NodeName node) => Usage.Sum(_hours.Select(hour => hour.Value.Nodes.GetValueOrDefault(node)));

    public Usage Of(NodeName node, DateTimeOffset hour) => _hours.GetValueOrDefault(hour, s_emptyHour).Nodes.GetValueOrDefault(node);

    public void Add(SegmentId id, Usage added) => _hours.AddOrUpdate(SegmentId.HourOf(id.From), _ => With(s_emptyHour, id.Node, added),
        (_, hour) => With(hour, id.Node, added));

    public void Forget(DateTimeOffset hour) => _hours.TryRemove(hour, out _);

    /// <param name="hours">All hours of the archive.</param>
    public async Task RefreshAsync(List<DateTimeOffset> hours, CancellationToken cancellationToken)
    {
        foreach (var gone in _hours.Keys.Except(hours))
            Forget(gone);
        var previousHour = SegmentId.HourOf(time.GetUtcNow()).AddHours(-1);
        var changed = hours.Where(hour => hour >= previousHour || _hours.GetValueOrDefault(hour)?.MeasuredAt is null);
        var stale = hours.OrderBy(hour => _hours.GetValueOrDefault(hour)?.MeasuredAt).Take(RemeasuredHours);
        foreach (var hour in changed.Union(stale).ToList())
            await MeasureAsync(hour, cancellationToken);
    }

    public async Task MeasureAsync(DateTimeOffset hour, CancellationToken cancellationToken)
    {
        var nodes = new Dictionary<NodeName, Usage>();
        await foreach (var (id, size) in catalog.EnumerateHourAsync(null, hour, cancellationToken))
            nodes[id.Node] = nodes.GetValueOrDefault(id.Node, new Usage(0, 0, 1)) + Usage.OfFile(size);
        var largest = nodes.OrderByDescending(node => node.Value.Bytes).Take(MaxNodesPerHour).ToImmutableDictionary();
        _hours[hour] = new HourUsage(s_emptyHour.Total + Usage.Sum(nodes.Values), largest, nodes.Count, time.GetUtcNow());
    }

    private static HourUsage With(HourUsage hour, NodeName node, Usage added) =>
        new(hour.Total + added, hour.Nodes.SetItem(node, hour.Nodes.GetValueOrDefault(node) + added), hour.NodeCount, null);

    /// <param name="MeasuredAt">Null if a segment was added since the last measurement.</param>
    private sealed record HourUsage(Usage Total, ImmutableDictionary<NodeName, Usage> Nodes, int NodeCount, DateTimeOffset? MeasuredAt);
}
