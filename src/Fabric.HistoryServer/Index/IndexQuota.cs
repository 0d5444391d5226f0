using System.Net;
using Fabric.Actors;
using Fabric.Archive;
using Fabric.Messages;

namespace Fabric.HistoryServer;

/// <summary>Limits what a node adds to the index in a day, because its entries stay when its segments are deleted early. Thread-safe.</summary>
internal sealed class IndexQuota(Retention limits, TimeProvider time)
{
    /// <summary>Enough for about 100,000 pods.</summary>
    private const long MinBytesPerDay = 8 << 20;

    /// <summary>The part of the archive's size that a node's entries may reach during the retention period.</summary>
    private const double Share = 0.05;

    private readonly long _bytesPerDay = Math.Max(MinBytesPerDay, (long)(limits.SizeBytes * Share / Math.Max(1, limits.Age.TotalDays)));
    private readonly Dictionary<NodeName, long> _addedToday = [];
    private readonly Lock _lock = new();
    private DateTime _day;

    /// <exception cref="ArchiveException">The node has used up today's quota.</exception>
    public void EnsureRoom(SegmentHeader header)
    {
        if (Add(header.Id.Node, 0) > _bytesPerDay)
        {
            throw new ArchiveException(HttpStatusCode.InsufficientStorage,
                $"the history of {header.Id.Node} exceeds its quota of {_bytesPerDay >> 20} MiB of pod names and addresses a day: raise its --size");
        }
    }

    public void Record(SegmentHeader header) =>
        Add(header.Id.Node, header.AddedTerms.Concat(header.InitialTerms).Sum(term => (long)term.Length + header.Id.Node.Value.Length));

    /// <returns>The node's sum of today.</returns>
    private long Add(NodeName node, long bytes)
    {
        lock (_lock)
        {
            var today = time.GetUtcNow().UtcDateTime.Date;
            if (today != _day)
                _addedToday.Clear();
            _day = today;
            return _addedToday[node] = _addedToday.GetValueOrDefault(node) + bytes;
        }
    }
}
