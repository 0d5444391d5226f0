using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Policies;
using Fabric.Entities;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Reconcile;

/// <summary>
/// The meters that limit what pods send. A meter has the number of its pod's port. It is there before the flows that lead through it and goes after them,
/// because Open vSwitch refuses a flow whose meter is missing, and deletes the flows with their meter. <see cref="PolicyFlows.DropMeter"/> has no flows.
/// </summary>
public sealed partial class Reconciler
{
    // As last read or set.
    private ImmutableSortedDictionary<uint, Meter> _meters = ImmutableSortedDictionary<uint, Meter>.Empty;

    private bool _metersMayDiffer = true;

    /// <summary>The meter of a port whose pod may send only so much; null for any other.</summary>
    public static Meter? MeterOf(PortState port) => port is { IsWanted: true, OfPort: { } number } && port.Request!.Runtime.Bandwidth?.Egress is { } limit
        ? new Meter((uint)number.Value, (uint)(limit.BitsPerSecond / 1000), (uint)(limit.BurstBits / 1000))
        : null;

    private async Task SetMetersAsync(NodeState state, CancellationToken cancellationToken)
    {
        var wanted = WantedMeters(state);
        // Most nodes have none, and need not ask.
        if (wanted.IsEmpty && _meters.IsEmpty)
            return;
        if (_metersMayDiffer)
            _meters = (await _switch.DumpMetersAsync(cancellationToken)).ToImmutableSortedDictionary(m => m.Id, m => m);
        _metersMayDiffer = false;
        foreach (var meter in wanted.Where(m => _meters.GetValueOrDefault(m.Id) != m))
        {
            try
            {
                await _switch.SetMeterAsync(meter, cancellationToken);
            }
            catch (SwitchException e) when (meter == PolicyFlows.DropMeter && !e.IsTransient)
            {
                // An Open vSwitch that can't limit the copies of dropped packets must not make any.
                _plan.LogsDrops = false;
                continue;
            }
            catch (SwitchException e) when (e.IsRefusal)
            {
                // Open vSwitch then refuses the flow that leads through the meter, which fails this pod alone.
                continue;
            }
            _meters = _meters.SetItem(meter.Id, meter);
        }
    }

    private async Task DeleteMetersAsync(NodeState state, CancellationToken cancellationToken)
    {
        if (_meters.IsEmpty)
            return;
        foreach (var extra in _meters.Keys.Except(WantedMeters(state).Select(m => m.Id)).ToArray())
        {
            await _switch.DeleteMeterAsync(extra, cancellationToken);
            _meters = _meters.Remove(extra);
        }
    }

    private ImmutableArray<Meter> WantedMeters(NodeState state) =>
    [
        .. state.Ports.Values.Select(MeterOf).OfType<Meter>(),
        .. _plan.LogsDrops && state.Policies.LogsDrops ? new[] { PolicyFlows.DropMeter } : [],
    ];
}
