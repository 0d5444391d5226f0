using Fabric.Ovs.OpenFlow;

namespace Fabric.Ovs.Tracing;

internal static class PacketText
{
    extension(Packet)
    {
        /// <summary>A packet in the notation of ovs-ofctl: <c>in_port=11,tcp,nw_src=10.0.0.1,tp_dst=80</c>.</summary>
        public static Packet Parse(string text) => Packet.From(Flow.Parse($"{text} actions=drop").Match);
    }
}
