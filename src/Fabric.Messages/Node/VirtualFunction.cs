namespace Fabric.Messages;

/// <summary>An SR-IOV virtual function (VF) that a pod uses, with its settings from before it was attached.</summary>
/// <param name="Address">Its PCI address, such as <c>0000:03:00.5</c>.</param>
/// <param name="NetDevice">The host interface's name; null if the VF is bound to a userspace driver, as for DPDK.</param>
/// <param name="Mac">All zeros if unknown.</param>
public sealed record VirtualFunction(string Address, string? NetDevice, MacAddress Mac, int MtuBytes);
