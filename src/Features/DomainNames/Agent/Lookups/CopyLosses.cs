using Fabric.Ovs.OpenFlow;

namespace Fabric.DomainNames.Agent;

/// <summary>Finds lost copies of DNS answers. A meter counts its drops. A full queue shows as copies that pass the meter and never arrive.</summary>
internal sealed class CopyLosses
{
    private readonly long[] _received = new long[LookupCopyFlows.Meters];
    private readonly (ulong Dropped, long Missing, long MissingBefore)[] _last = new (ulong, long, long)[LookupCopyFlows.Meters];
    private int _isOutdated = 1;

    /// <summary>Whether the meters must be read: at first, and after copies have arrived.</summary>
    public bool IsOutdated => Volatile.Read(ref _isOutdated) != 0;

    /// <summary>Can be called on any thread.</summary>
    public void OnReceived(uint port)
    {
        Interlocked.Increment(ref _received[LookupCopyFlows.MeterIndexOf(port)]);
        Volatile.Write(ref _isOutdated, 1);
    }

    /// <returns>One port for each meter that may have lost copies since the last call.</returns>
    public List<uint> Update(IEnumerable<MeterStatistics> meters)
    {
        Volatile.Write(ref _isOutdated, 0);
        List<uint> ports = [];
        foreach (var meter in meters.Where(meter => meter.Id is >= LookupCopyFlows.FirstMeter and <= LookupCopyFlows.LastMeter))
        {
            var index = meter.Id - LookupCopyFlows.FirstMeter;
            var missing = (long)(meter.Packets - meter.Dropped) - Volatile.Read(ref _received[index]);
            // A copy that arrives just after the meter was read lowers one measurement, so compare with two.
            var last = _last[index];
            if (meter.Dropped != last.Dropped || missing > Math.Max(last.Missing, last.MissingBefore))
                ports.Add(index);
            _last[index] = (meter.Dropped, missing, last.Missing);
        }
        return ports;
    }
}
