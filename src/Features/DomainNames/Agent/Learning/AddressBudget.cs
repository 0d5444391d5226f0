namespace Fabric.DomainNames.Agent;

/// <summary>A token bucket that limits the new addresses learned from one pod's DNS answers. Times are on the monotonic clock.</summary>
/// <remarks>
/// Each new address costs a flow change, and Open vSwitch makes those on the thread that sends all pods' answers to the agent. A meter can't limit them,
/// because one packet may have a thousand addresses.
/// </remarks>
internal sealed class AddressBudget
{
    public const int PerSecond = 1500;

    private static readonly TimeSpan s_burst = TimeSpan.FromSeconds(1), s_cost = TimeSpan.FromSeconds(1) / PerSecond;

    /// <summary>The pod's next answer is not read before this.</summary>
    public TimeSpan AvailableAt { get; private set; } = TimeSpan.MinValue;

    public void Spend(TimeSpan now) => AvailableAt = (AvailableAt > now - s_burst ? AvailableAt : now - s_burst) + s_cost;
}
