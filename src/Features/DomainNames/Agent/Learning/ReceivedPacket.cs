using Fabric.Datapath.Pipeline;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;

namespace Fabric.DomainNames.Agent;

/// <param name="At">Its arrival in the agent, on the monotonic clock.</param>
internal readonly record struct ReceivedPacket(PacketIn Packet, TimeSpan At)
{
    /// <summary>Whether it is a copy of a packet that the pod's egress policies denied, rather than a DNS answer.</summary>
    public bool IsDenied => Packet.Table == (byte)PolicyLayout.EgressDeniedTable;

    /// <summary>Whether it is a TCP segment from the pod to a resolver, which gets it only from the agent.</summary>
    public bool IsQuery => Packet.Table == (byte)DnsLayout.QueryTable;

    public bool IsAnswer => !IsDenied && !IsQuery;

    /// <summary>Whether the pod gets it only from the agent. A packet that was copied to the agent has already been delivered.</summary>
    public bool IsHeld => IsSet(DnsLayout.IsHeld);

    /// <summary>The OpenFlow port of the pod that the answer is for, or that sent any other packet.</summary>
    public uint Port => ValueOf(IsAnswer ? RegisterLayout.OutPort.Field : OxmField.InPort);

    public bool IsSet(Subfield bit) => (ValueOf(bit.Field) >> bit.Offset & 1) != 0;

    public uint ValueOf(OxmField field) => (uint)(Packet.Metadata.Find(field)?.Value ?? 0);
}

/// <summary>A packet with the DNS messages that it completes, which are not parsed yet.</summary>
internal sealed record QueuedPacket(ReceivedPacket Received)
{
    public IpAddress Resolver { get; init; }

    public bool IsTrusted { get; init; }

    public PacketContent Content { get; init; } = PacketContent.None;
}
