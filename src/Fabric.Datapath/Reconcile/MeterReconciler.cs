using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Reconcile;

/// <summary>
/// Reconciles the meters of features and of pods with an egress bandwidth limit. A pod's meter id is its port number. A meter is set before its flows
/// and deleted after them, because Open vSwitch refuses a flow whose meter is missing, and deletes flows together with their meter.
/// </summary>
internal sealed class MeterReconciler(ISwitch ovs, FlowPlan plan)
{
    // Reused, because each ADD takes several passes.
    private readonly Dictionary<uint, Meter> _desired = [];
    private (NodeState? State, bool HasMeters) _desiredFor;

    // As last read or set.
    private ImmutableSortedDictionary<uint, Meter> _meters = ImmutableSortedDictionary<uint, Meter>.Empty;

    /// <summary>Whether the bridge must be read before the next change.</summary>
    public bool NeedsDump { get; set; } = true;

    /// <summary>The meter for a port's egress bandwidth limit; null if it has none.</summary>
    public static Meter? MeterOf(PortState port) => port is { IsDesired: true, OfPort: { } number } && port.Request!.Runtime.Bandwidth?.Egress is { } limit
        ? new Meter((uint)number.Value, (uint)(limit.BitsPerSecond / 1000), (uint)(limit.BurstBits / 1000))
        : null;

    public async Task SetAsync(NodeState state, CancellationToken cancellationToken)
    {
        var desired = DesiredMeters(state);
        // A node without meters needs no dump.
        if (desired.Count == 0 && _meters.IsEmpty)
            return;
        if (NeedsDump)
            _meters = (await ovs.DumpMetersAsync(cancellationToken)).ToImmutableSortedDictionary(m => m.Id, m => m);
        NeedsDump = false;
        foreach (var meter in desired.Values.Where(m => _meters.GetValueOrDefault(m.Id) != m).ToArray())
        {
            try
            {
                await ovs.SetMeterAsync(meter, cancellationToken);
            }
            catch (SwitchException e) when (FeatureMeters(state).Contains(meter) && !e.IsTransient)
            {
                // Plan without meters, so that features omit traffic that needs a rate limit, such as copies of dropped packets.
                plan.HasMeters = false;
                continue;
            }
            catch (SwitchException e) when (e.IsRefusal)
            {
                // Open vSwitch will refuse the flow that uses the meter, which fails only this pod.
                continue;
            }
            _meters = _meters.SetItem(meter.Id, meter);
        }
    }

    public async Task PruneAsync(NodeState state, CancellationToken cancellationToken)
    {
        if (_meters.IsEmpty)
            return;
        var desired = DesiredMeters(state);
        foreach (var extra in _meters.Keys.Where(id => !desired.ContainsKey(id)).ToArray())
        {
            await ovs.DeleteMeterAsync(extra, cancellationToken);
            _meters = _meters.Remove(extra);
        }
    }

    /// <returns>Valid until the next call.</returns>
    private Dictionary<uint, Meter> DesiredMeters(NodeState state)
    {
        if (ReferenceEquals(state, _desiredFor.State) && plan.HasMeters == _desiredFor.HasMeters)
            return _desired;
        _desiredFor = (state, plan.HasMeters);
        _desired.Clear();
        foreach (var meter in state.Ports.Values.Select(MeterOf).OfType<Meter>().Concat(FeatureMeters(state)))
            _desired[meter.Id] = meter;
        return _desired;
    }

    private IEnumerable<Meter> FeatureMeters(NodeState state) => plan.HasMeters ? plan.Sources.SelectMany(source => source.MetersOf(state)) : [];
}
