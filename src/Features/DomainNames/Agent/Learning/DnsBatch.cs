using Fabric.Ovs.OpenFlow;

namespace Fabric.DomainNames.Agent;

/// <summary>A batch for the bridge: flow changes, followed by packet-outs.</summary>
internal sealed class DnsBatch
{
    public List<FlowMod> Changes { get; } = [];

    public List<PacketOut> Packets { get; } = [];

    /// <summary>The arrival time of each DNS answer in this batch that the agent withheld from its pod until its flows are installed.</summary>
    public List<TimeSpan> HeldSince { get; } = [];

    /// <summary>Whether more packets or expired answers are ready, so that the next batch should follow immediately.</summary>
    public bool HasMore { get; set; }

    /// <summary>Whether packets are still queued, because of the batch size limit or their pod's <see cref="AddressBudget"/>.</summary>
    public bool HasQueuedPackets { get; set; }
}
