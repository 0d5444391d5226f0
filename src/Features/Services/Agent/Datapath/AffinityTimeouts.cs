using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Services.Agent;

/// <summary>Keeps the timeouts of the flows that Open vSwitch learns for session affinity equal to their Services'.</summary>
/// <remarks>
/// Learning a flow again does not change its timeout. Also, a flow's idle timeout is at most 65,535 s, and a Service may ask for 86,400 s: a flow that has
/// expired since the last check is added again for the remaining time.
/// </remarks>
internal sealed class AffinityTimeouts
{
    private ImmutableArray<Flow> _cappedFlows = [];

    /// <param name="flows">The current flows that Open vSwitch has learned, for clients and for seeds (<see cref="AffinityFlows"/>).</param>
    /// <returns>The flows to add.</returns>
    public ImmutableArray<Flow> Reconcile(ImmutableArray<Flow> flows, ServiceState services)
    {
        if (flows.IsEmpty && _cappedFlows.IsEmpty)
            return [];
        var learned = flows.RemoveAll(f => f.Priority != ServicePriority.ServiceAffinity.Learned);
        var present = learned.Select(f => f.Key).ToHashSet();
        ImmutableArray<Flow> toAdd =
        [
            .. _cappedFlows.Where(f => !present.Contains(f.Key) && ExcessSeconds(f, services) > 0)
                .Select(f => f with { IdleTimeout = (ushort)ExcessSeconds(f, services) }),
            .. learned.Where(f => IsOutdated(f, services)).Select(f => f with { IdleTimeout = TimeoutOf(f, services) }),
            // A seed that outlives a shortened timeout would give clients their old endpoints again.
            .. flows.Where(f => TimeoutOf(f, services) is > 0 and var timeout && f.HardTimeout > timeout)
                .Select(f => f with { HardTimeout = TimeoutOf(f, services) }),
        ];
        _cappedFlows = [.. learned.Where(f => f.IdleTimeout == ushort.MaxValue && ExcessSeconds(f, services) > 0)];
        return toAdd;
    }

    private static bool IsOutdated(Flow flow, ServiceState services) =>
        TimeoutOf(flow, services) is > 0 and var timeout && flow.IdleTimeout != timeout && flow.IdleTimeout != ExcessSeconds(flow, services);

    private static ushort TimeoutOf(Flow flow, ServiceState services) => (ushort)Math.Min(AffinitySecondsOf(flow, services), ushort.MaxValue);

    /// <summary>The seconds by which the Service's timeout exceeds a flow's maximum idle timeout.</summary>
    private static int ExcessSeconds(Flow flow, ServiceState services) => AffinitySecondsOf(flow, services) - ushort.MaxValue;

    private static int AffinitySecondsOf(Flow flow, ServiceState services) =>
        flow.Match.Find(RegisterLayout.SelectGroup.Field) is { } group ? services.Find((uint)group.Value & ServiceFrontend.MaxId)?.AffinitySeconds ?? 0 : 0;
}
