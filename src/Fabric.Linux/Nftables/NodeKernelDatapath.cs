namespace Fabric.Linux.Nftables;

/// <summary>The nftables settings for a bridge on the kernel datapath.</summary>
/// <param name="ReplyMark">
/// The packet mark for UDP replies that return through the gateway device, on connections that came from it and that the host DNATed.
/// The bridge lets them pass even if kube-proxy has deleted the bridge's conntrack entry.
/// </param>
public sealed record NodeKernelDatapath(uint ReplyMark);
