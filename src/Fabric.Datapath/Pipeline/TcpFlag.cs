namespace Fabric.Datapath.Pipeline;

/// <summary>The TCP header's flag bits (RFC 9293, section 3.1).</summary>
public static class TcpFlag
{
    public const ushort Syn = 0x2, Ack = 0x10;
}
