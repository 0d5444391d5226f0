using Fabric.Ovs.OpenFlow;

namespace Fabric.DomainNames.Agent;

/// <summary>A batch for the bridge: flow changes, followed by packet-outs.</summary>
internal sealed class DnsBatch
{
    public List<FlowMod> Changes { get; } = [];

    public List<PacketOut> Packets { get; } = [];

    /// <summary>When each held packet among them arrived in the agent.</summary>
    public List<TimeSpan> HeldSince { get; } = [];

    /// <summary>Whether more packets or expired answers are ready, so that the next batch should follow immediately.</summary>
    public bool HasMore { get; set; }

    /// <summary>Whether packets are still queued, because of the batch size limit or their pod's <see cref="AddressBudget"/>.</summary>
    public bool HasQueuedPackets { get; set; }
}
