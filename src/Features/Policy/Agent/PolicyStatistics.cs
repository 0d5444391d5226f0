using Fabric.Datapath.Drivers;
using Fabric.Entities;

namespace Fabric.Policy.Agent;

/// <summary>Reads the packet counters of policy flows from Open vSwitch. Lives on the event loop.</summary>
internal sealed class PolicyStatistics(OvsSwitch ovs)
{
    private (NodeState State, PolicyCounters Counters)? _counters;

    /// <param name="onlyDrops">Skip rules that allow packets, which costs less.</param>
    /// <returns>Null while Open vSwitch does not answer.</returns>
    public async Task<PolicyCounts?> CountAsync(NodeState state, bool onlyDrops, CancellationToken cancellationToken)
    {
        try
        {
            var counters = CountersFor(state);
            var flows = await Task.WhenAll(counters.Tables(onlyDrops).Select(table => ovs.DumpFlowStatisticsAsync(table, cancellationToken)));
            return counters.Read(flows.SelectMany(f => f));
        }
        catch (SwitchException)
        {
            // The rules can be shown without counters.
            return null;
        }
    }

    /// <summary>Cached, because the counters derive from all rules and pods, which usually do not change between two metrics scrapes.</summary>
    private PolicyCounters CountersFor(NodeState state)
    {
        if (_counters is not { State: var before } || !ReferenceEquals(before.Policies, state.Policies) || !ReferenceEquals(before.Ports, state.Ports)
            || !ReferenceEquals(before.Networks, state.Networks) || !ReferenceEquals(before.Bridge.Configured, state.Bridge.Configured))
            _counters = (state, PolicyCounters.Of(state));
        return _counters.Value.Counters;
    }
}
