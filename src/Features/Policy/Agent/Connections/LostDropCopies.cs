using Fabric.Ovs.OpenFlow;

namespace Fabric.Policy.Agent;

/// <summary>Sums up the copies of dropped packets that the node's and the pods' meters have discarded. Not thread-safe.</summary>
public sealed class LostDropCopies
{
    private Dictionary<uint, ulong> _byMeter = [];
    private ulong _total;

    /// <param name="meters">All meters of the bridge.</param>
    /// <returns>A total that never decreases, although meters go with their pods.</returns>
    public ulong Update(IEnumerable<MeterStatistics> meters)
    {
        var current = meters.Where(meter => meter.Id is Meter.Controller or >= DropShares.FirstMeter and <= DropShares.LastMeter)
            .ToDictionary(meter => meter.Id, meter => meter.Dropped);
        foreach (var (meter, dropped) in current)
        {
            // A recreated meter restarts at 0.
            var before = _byMeter.GetValueOrDefault(meter);
            _total += dropped >= before ? dropped - before : dropped;
        }
        _byMeter = current;
        return _total;
    }
}
