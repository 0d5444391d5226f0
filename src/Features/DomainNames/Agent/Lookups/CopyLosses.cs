using System.Collections.Concurrent;
using Fabric.Ovs.OpenFlow;

namespace Fabric.DomainNames.Agent;

/// <summary>Finds lost copies of DNS answers. A meter counts its drops. A full queue shows as copies that pass the meter and never arrive.</summary>
internal sealed class CopyLosses
{
    private readonly ConcurrentDictionary<uint, long> _received = [];
    private Dictionary<uint, Reading>? _last;
    private int _isOutdated = 1;

    /// <summary>Whether the meters must be read: at first, after copies have arrived, and to confirm missing ones.</summary>
    public bool IsOutdated => Volatile.Read(ref _isOutdated) != 0;

    /// <summary>Can be called on any thread.</summary>
    public void OnReceived(uint port)
    {
        _received.AddOrUpdate(port, 1, (_, count) => count + 1);
        Volatile.Write(ref _isOutdated, 1);
    }

    /// <returns>The pods that may have lost copies since the last call, and how many are certain.</returns>
    public List<(uint Port, long Copies)> Update(IEnumerable<MeterStatistics> meters)
    {
        Volatile.Write(ref _isOutdated, 0);
        var (current, losses) = (new Dictionary<uint, Reading>(), new List<(uint, long)>());
        foreach (var meter in meters.Where(meter => meter.Id is >= LookupCopyFlows.FirstMeter and <= LookupCopyFlows.LastMeter))
        {
            var port = meter.Id - LookupCopyFlows.FirstMeter;
            var passed = (long)(meter.Packets - meter.Dropped);
            var missing = passed - _received.GetValueOrDefault(port);
            var last = _last?.GetValueOrDefault(port) ?? default;
            // The meter has counted for an earlier connection, or has been recreated.
            if (_last is null || meter.Packets < last.Packets)
            {
                var baseline = _last is null ? passed : missing;
                current[port] = new Reading(meter.Packets, meter.Dropped, baseline, baseline);
                continue;
            }

            // A copy may be on its way, so it counts only if two readings miss it.
            var counted = Math.Max(last.Counted, Math.Min(missing, last.Missing));
            var lost = (long)(meter.Dropped - last.Dropped) + counted - last.Counted;
            if (lost > 0 || missing > counted)
                losses.Add((port, lost));
            if (missing > counted)
                Volatile.Write(ref _isOutdated, 1);
            current[port] = new Reading(meter.Packets, meter.Dropped, missing, counted);
        }

        foreach (var removed in _last?.Keys.Except(current.Keys) ?? [])
            _received.TryRemove(removed, out _);
        _last = current;
        return losses;
    }

    /// <param name="Missing">The copies that have passed the meter and have not arrived.</param>
    /// <param name="Counted">Those of them that were reported, or that are older than the first reading.</param>
    private readonly record struct Reading(ulong Packets, ulong Dropped, long Missing, long Counted);
}
