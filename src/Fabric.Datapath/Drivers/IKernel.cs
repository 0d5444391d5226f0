using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>The kernel operations that the agent needs. All are idempotent, and fail with <see cref="KernelException"/>.</summary>
/// <remarks>Used from the event loop; calls complete on it.</remarks>
public interface IKernel
{
    /// <summary>Creates the veth pair of an attachment (a pod interface), or adopts the existing one.</summary>
    Task<PodLinkResult> AttachAsync(PodLinkRequest request, Sandbox sandbox, CancellationToken cancellationToken);

    /// <summary>Announces the pod's addresses on its link (gratuitous ARP, unsolicited NA).</summary>
    /// <param name="forwarding">The announcement is prepared at once, and sent when this task has succeeded. Its failure is passed on.</param>
    Task AnnounceAsync(PodLinkRequest request, Sandbox sandbox, Task forwarding, CancellationToken cancellationToken);

    /// <summary>Reports each later change of the pod interface's MAC. The watch keeps the pod's namespace alive until enumeration ends.</summary>
    Task<IAsyncEnumerable<MacAddress>> WatchMacAsync(AttachmentId attachment, Sandbox sandbox, CancellationToken cancellationToken);

    /// <summary>
    /// Removes the pod's interface. When this returns, the names of both veth ends can be reused; the deletion itself is slow and goes on in the
    /// background. A link of another attachment is left alone. A missing link is a success.
    /// </summary>
    /// <param name="sandbox">Null if the namespace is not open.</param>
    Task DetachAsync(AttachmentId attachment, InterfaceName hostInterface, Sandbox? sandbox, CancellationToken cancellationToken);

    /// <summary>Undoes <see cref="AttachAsync"/>: removes the veth pair, or returns the virtual function to the host.</summary>
    Task DetachAsync(PortEvent.AttachmentRequested request, Sandbox? sandbox, CancellationToken cancellationToken) =>
        request.UserBridge?.Function is { } function
            ? ReleaseVfAsync(new AssignedVf(request.Attachment, function, request.HostInterface, request.Sandbox), sandbox, cancellationToken)
            : DetachAsync(request.Attachment, request.HostInterface, sandbox, cancellationToken);

    /// <summary>Looks up an SR-IOV virtual function (VF) by its PCI address.</summary>
    Task<VfLookup> FindVfAsync(string address, CancellationToken cancellationToken);

    /// <summary>
    /// Moves a virtual function back to the host, under its original name. Succeeds if it is already there. Fails with a transient error if it is in
    /// a namespace that can't be opened.
    /// </summary>
    /// <param name="sandbox">Null if the namespace is not open.</param>
    Task ReleaseVfAsync(AssignedVf assigned, Sandbox? sandbox, CancellationToken cancellationToken);

    /// <summary>Deletes another program's veth pair by its host end. Does nothing if the link is missing or belongs to Fabric.</summary>
    Task DeleteForeignLinkAsync(InterfaceName hostInterface, CancellationToken cancellationToken);

    /// <summary>
    /// Deletes the host's conntrack entries of these addresses in the background, so that their next owners inherit none. A failure is reported, and
    /// the entries then time out.
    /// </summary>
    void FlushConnections(ImmutableArray<IpAddress> addresses);

    /// <summary>Deletes running pods' outbound conntrack entries, so that the host chooses their SNAT address again. Connections to Services stay.</summary>
    void FlushOutboundConnections(ImmutableArray<IpAddress> addresses);

    /// <summary>The pod's interface as it is now, or null if there is none of that name.</summary>
    Task<PodLinkStatus?> InspectAsync(AttachmentId attachment, Sandbox sandbox, CancellationToken cancellationToken);

    /// <summary>The MTU of an interface of the node in bytes; null if there is none of that name.</summary>
    Task<int?> FindMtuAsync(InterfaceName name, CancellationToken cancellationToken);

    /// <summary>
    /// Gives both ends of an attachment's veth pair the MTU of its request. An end with an MTU other than <paramref name="previousMtu"/> keeps it.
    /// </summary>
    /// <returns>False if the pod's network namespace can't be opened.</returns>
    Task<bool> SetMtuAsync(PortEvent.AttachmentRequested request, int previousMtu, CancellationToken cancellationToken);

    /// <summary>Lists the host ends of pods' links, which are recognized by Fabric's interface alias.</summary>
    Task<ImmutableArray<HostLink>> ListHostLinksAsync(CancellationToken cancellationToken);

    /// <summary>Repairs the host ends of pods' links. A missing one is skipped.</summary>
    /// <returns>What was wrong, for each attachment that was repaired.</returns>
    Task<ImmutableArray<HostLinkRepair>> RepairLinksAsync(ImmutableArray<HostLinkRequest> desired, CancellationToken cancellationToken);

    /// <summary>Calls <paramref name="changed"/>, until cancelled, whenever the host's network configuration may have changed.</summary>
    Task WatchAsync(Action changed, CancellationToken cancellationToken);

    /// <summary>Configures the gateway device, routes, sysctls and nft rules. Other programs' routes and addresses are preserved.</summary>
    Task<GatewayResult> ConfigureGatewayAsync(GatewayRequest request, CancellationToken cancellationToken);

    /// <summary>Makes the kernel resolve these addresses by ARP or NDP, even if they are in its neighbor table.</summary>
    /// <returns>An error message for each address that failed.</returns>
    Task<ImmutableArray<string>> SolicitNeighborsAsync(ImmutableArray<IpAddress> addresses, CancellationToken cancellationToken);
}

/// <summary>The desired configuration of a pod's link.</summary>
public sealed record PodLinkRequest(
    AttachmentId Attachment,
    InterfaceName HostInterface,
    MacAddress Mac,
    int MtuBytes,
    ImmutableArray<AddressPrefix> Addresses,
    ImmutableArray<PodRoute> Routes)
{
    /// <summary>The minimum MTU for IPv6 (RFC 8200, section 5). The kernel disables IPv6 on a link with a smaller one.</summary>
    public const int MinIpv6MtuBytes = 1280;

    /// <summary>The MTU of the pod's routes over this link, if it must be lower than the link's; else null.</summary>
    public int? PathMtuBytes { get; init; }

    /// <summary>Whether the port's bridge uses the <c>netdev</c> datapath; null for the same datapath as Fabric's bridge.</summary>
    public bool? IsUserspace { get; init; }

    /// <summary>The VF to use as the pod's interface, with <see cref="HostInterface"/> as its representor; null for a veth pair.</summary>
    public VirtualFunction? Function { get; init; }

    /// <summary>Whether the pod accepts router advertisements. Fabric's own networks have no legitimate ones.</summary>
    public bool AcceptsRa { get; init; }
}

/// <summary>The link that was created for a pod.</summary>
/// <param name="SkippedRoutes">
/// Routes that were not set, because the pod has one to the same destination through another interface; null if all were set.
/// </param>
public sealed record PodLinkResult(
    int HostIfIndex, MacAddress HostMac, int PodIfIndex, MacAddress Mac, int MtuBytes, ImmutableArray<PodRoute>? SkippedRoutes = null);

/// <summary>A pod's interface as the kernel has it now.</summary>
public sealed record PodLinkStatus(MacAddress Mac, int MtuBytes, bool IsUp, ImmutableArray<AddressPrefix> Addresses,
    ImmutableArray<PodRoute> Routes);

/// <summary>The host's end of a pod's link that carries Fabric's alias.</summary>
public sealed record HostLink(InterfaceName Name, AttachmentId Attachment, int IfIndex);

/// <summary>The desired configuration of the host end of an attachment's link.</summary>
/// <param name="Mac">Null if it is not known, because the journal that had it was lost.</param>
/// <param name="IsUserspace">As in <see cref="PodLinkRequest"/>.</param>
/// <param name="Ingress">The pod's ingress bandwidth limit. If null, a limit set by another program is left alone.</param>
public sealed record HostLinkRequest(
    AttachmentId Attachment, InterfaceName Name, int IfIndex, MacAddress? Mac, int MtuBytes, bool? IsUserspace = null,
    RateLimit? Ingress = null)
{
    /// <summary>Whether the link is a VF representor rather than a veth.</summary>
    public bool IsRepresentor { get; init; }
}

/// <summary>What was wrong with the host's end of a link, and has been repaired.</summary>
public sealed record HostLinkRepair(AttachmentId Attachment, ImmutableArray<string> Findings);

/// <summary>The desired configuration of the gateway device and its nft rules.</summary>
/// <param name="PodCidrs">This node's pod CIDRs. In each, address 1 is the gateway, and address 2 the host's source address towards pods.</param>
/// <param name="ClusterCidrs">All pods' addresses: routed to the gateway, never masqueraded.</param>
/// <param name="NoMasqueradeCidrs">Additional destinations for which pod traffic is not masqueraded.</param>
public sealed record GatewayRequest(
    InterfaceName Interface,
    MacAddress Mac,
    int MtuBytes,
    ImmutableArray<Cidr> PodCidrs,
    ImmutableArray<Cidr> ClusterCidrs,
    ImmutableArray<Cidr> NoMasqueradeCidrs,
    OverlayKind Overlay,
    int OverlayPort,
    ImmutableArray<IpAddress> Vteps)
{
    public ImmutableArray<PodHostPort> HostPorts { get; init; } = [];

    /// <summary>The Service CIDRs. An address in them never counts as one of the node's own.</summary>
    public ImmutableArray<Cidr> ServiceCidrs { get; init; } = [];

    /// <summary>The tunnels to the other nodes of the pod network.</summary>
    public IEnumerable<TunnelEvent.TunnelOpened> Peers { get; init; } = [];

    /// <summary>The addresses of the API servers and the cluster store.</summary>
    public ImmutableArray<IpAddress> ControlPlane { get; init; } = [];

    /// <summary>The addresses that are never routed to the gateway, so that a wrong range can't cut the node off.</summary>
    public IEnumerable<IpAddress> Bypassed => ControlPlane.Concat(Vteps);

    /// <summary>The features' host configurations. Each must be of a different type.</summary>
    public ImmutableArray<IHostSetup> Features { get; init; } = [];
}

/// <summary>A kernel operation failed. The message has the object's name and the kernel's error text.</summary>
/// <param name="code"><see cref="RejectionCode.InterfaceExists"/>, <see cref="RejectionCode.Sandbox"/> or <see cref="RejectionCode.Kernel"/>.</param>
public sealed class KernelException(RejectionCode code, string operation, string message, bool isTransient, Exception? inner = null)
    : Exception(message, inner)
{
    public RejectionCode Code { get; } = code;

    public string Operation { get; } = operation;

    public bool IsTransient { get; } = isTransient;
}
