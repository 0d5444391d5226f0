using Fabric.Ovs.OpenFlow;

namespace Fabric.DomainNames.Agent;

/// <summary>Lowers the rate limit of a pod whose packets arrive faster than the agent reads them. Lives on the event loop.</summary>
/// <remarks>
/// Open vSwitch passes all pods' packets to the agent through shared queues, and on one thread. What a node can sustain depends on its spare processor time,
/// so no fixed limit keeps these queues short. A pod's backlog shows that it takes more than its share, and the datapath then drops its excess.
/// </remarks>
internal static class FloodThrottle
{
    /// <summary>Half of a connection's queue in Open vSwitch. A client that waits for its answers stays far below it.</summary>
    public const int MaxBacklog = 256;

    /// <summary>A single burst is throttled briefly. The duration doubles while the flood goes on.</summary>
    private static readonly TimeSpan s_minDuration = TimeSpan.FromSeconds(1), s_maxDuration = TimeSpan.FromSeconds(16);

    /// <param name="now">The monotonic clock.</param>
    /// <returns>The flows that begin a throttle. They expire by themselves.</returns>
    public static List<FlowMod> Update(IEnumerable<PodLearner> pods, TimeSpan now)
    {
        List<FlowMod> changes = [];
        foreach (var pod in pods.Where(pod => pod.PacketQueue.Count >= MaxBacklog))
        {
            var hasNeighbors = pods.Any(other => other != pod && other.Watched is not null);
            if (pod.Watched is not { } watched || !hasNeighbors || now < pod.Throttle?.End)
                continue;
            var duration = pod.Throttle is { } last && now - last.End < last.Duration ? 2 * last.Duration : s_minDuration;
            duration = duration < s_maxDuration ? duration : s_maxDuration;
            pod.Throttle = (now + duration, duration);
            changes.AddRange(DnsFlows.Throttle(watched, duration).Select(FlowMod.Add));
        }
        return changes;
    }
}
