namespace Fabric.Linux.Nftables;

/// <summary>What a node's rules need to know of a bridge on the kernel datapath.</summary>
/// <param name="ReplyMark">
/// The packet mark of UDP replies that return through the gateway device, of connections that came from there and whose destination the host translated.
/// </param>
public sealed record NodeKernelDatapath(uint ReplyMark);
