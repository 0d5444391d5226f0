using Fabric.Ovs.OpenFlow;

namespace Fabric.DomainNames.Agent;

/// <summary>A batch for the bridge: flow changes, followed by packet-outs.</summary>
internal sealed class DnsBatch
{
    public List<FlowMod> Changes { get; } = [];

    public List<PacketOut> Packets { get; } = [];

    /// <summary>When each held packet among them arrived in the agent.</summary>
    public List<TimeSpan> HeldSince { get; } = [];

    /// <summary>Whether the next turn has work already.</summary>
    public bool HasMore { get; set; }

    /// <summary>Whether packets still wait, for their turn or for their pod's <see cref="AddressBudget"/>.</summary>
    public bool HasWaiting { get; set; }
}
