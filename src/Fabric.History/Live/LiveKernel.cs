using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>The kernel's current network configuration on a node.</summary>
/// <param name="Links">The host-side interface of each attachment.</param>
/// <param name="Pods">The pod-side interfaces; null for a missing one. Attachments whose network namespace can't be opened are omitted.</param>
/// <param name="Gateway">Null if there is no such device.</param>
public sealed record LiveKernel(
    ImmutableDictionary<AttachmentId, LiveLink> Links, ImmutableDictionary<AttachmentId, LivePod?> Pods, LiveGateway? Gateway);

/// <param name="ReachesHostStack">
/// Whether the pod's frames also reach the host network stack. Fabric has to prevent that only with the userspace datapath.
/// </param>
public sealed record LiveLink(InterfaceName Name, bool IsUp, int MtuBytes, bool ReachesHostStack);

public sealed record LivePod(int MtuBytes, ImmutableArray<IpAddress> Addresses);

/// <param name="Routes">The routes through the device.</param>
public sealed record LiveGateway(
    bool IsUp, int MtuBytes, MacAddress Mac, ImmutableArray<IpAddress> Addresses,
    ImmutableArray<(Cidr Destination, IpAddress? NextHop, IpAddress? Source)> Routes);
