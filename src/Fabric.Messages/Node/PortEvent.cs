using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>The stream <c>port/CONTAINER/IFNAME</c>: one pod interface from request to detachment.</summary>
public abstract record PortEvent : IEvent
{
    private PortEvent()
    {
    }

    public abstract string Describe();

    /// <summary>A CNI ADD was accepted; names are chosen, but nothing is allocated or created yet.</summary>
    /// <param name="Bridge">The bridge that will be asked for a port number.</param>
    /// <param name="Pools">
    /// The address pools that will be asked, also for addresses that an IPAM plugin gave. Older events have no pools in that case.
    /// </param>
    /// <param name="DelegatedAddresses">The addresses from the IPAM plugin.</param>
    /// <param name="Virtual">Null on the default network.</param>
    /// <param name="Delegated">The gateways and DNS settings from the IPAM plugin; null without a plugin.</param>
    /// <param name="OwnerInterface">
    /// The container's interface whose CNI ADD and DEL also create and remove this one; null if this one gets its own CNI calls.
    /// </param>
    /// <param name="Attempt">Grows with every ADD and DEL of this attachment; late results of older attempts are ignored.</param>
    /// <param name="UserBridge">Null on Fabric's own bridge.</param>
    /// <param name="RuntimeConfig">Host ports and bandwidth limits; null if the runtime requests neither.</param>
    /// <param name="Chains">Null if no service chain has ever used the interface.</param>
    public sealed record AttachmentRequested(
        AttachmentId Attachment,
        NetworkName Network,
        [property: Redact(Sensitive.Identifier)] string ConfigurationDigest,
        SandboxRef Sandbox,
        InterfaceName HostInterface,
        MacAddress Mac,
        int MtuBytes,
        PodRef? Pod,
        PersistenceId Bridge,
        ImmutableArray<PersistenceId> Pools,
        ImmutableArray<IpAddress> RequestedAddresses,
        [property: Redact(Sensitive.Identifier)] string? IpamPlugin,
        ImmutableArray<AddressPrefix> DelegatedAddresses,
        ImmutableArray<PodRoute> Routes,
        int Attempt,
        [property: Redact(Sensitive.Identifier)] string BootId,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] VirtualAttachment? Virtual = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] DelegatedIpamResult? Delegated = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull), JsonPropertyName("madeWith")] InterfaceName? OwnerInterface = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] UserBridgePort? UserBridge = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] RuntimeConfig? RuntimeConfig = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ServiceChainConfig? Chains = null) : PortEvent, IInterningEvent
    {
        /// <summary>The Pod's creation time, or the time of the ADD if that is not known. Null without Kubernetes, and in the last release.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public DateTimeOffset? PodCreated { get; init; }

        /// <summary><see cref="RuntimeConfig"/>, recovered from the configuration digest if an older release's snapshot has dropped it.</summary>
        [JsonIgnore]
        public RuntimeConfig Runtime => RuntimeConfig ?? (OwnerInterface is null ? RuntimeConfig.FromDigest(ConfigurationDigest) : null) ?? RuntimeConfig.None;

        /// <summary>
        /// The id in this port's flow cookies, with the text that names the port's stream. The journal stores both, to resolve cookies later.
        /// </summary>
        [JsonIgnore]
        public ImmutableArray<(long Id, string Text)> Texts
        {
            get
            {
                var cause = CookieCause.Of(new PersistenceId("port", Attachment.ToString()));
                return [(cause.Id, cause.Text)];
            }
        }

        public override string Describe() =>
            $"attachment requested{(Pod is { } pod ? $" for pod {pod}" : "")} on network {Network}{NetworkDetails}: {HostInterface}, MAC {Mac}"
            + (Runtime.HostPorts.IsEmpty ? "" : $", host ports {string.Join(", ", Runtime.HostPorts)}");

        private string NetworkDetails => UserBridge is { } user
            ? $" (bridge {user.Bridge}, {user.Vlans}{(user.Function is { } f ? $", virtual function {f.Address}" : "")})"
            : Virtual is { } v ? $" ({v.Network})" : "";
    }

    public sealed record AddressAssigned(PersistenceId Pool, AddressPrefix Address, IpAddress Gateway) : PortEvent
    {
        public override string Describe() => $"address {Address} assigned from {Pool}, gateway {Gateway}";
    }

    public sealed record OfPortAssigned(OfPort OfPort) : PortEvent
    {
        public override string Describe() => $"ofport {OfPort} assigned";
    }

    /// <summary>The port forwards, and its flows are in place. The event records the values that the kernel and Open vSwitch reported.</summary>
    /// <param name="LinkMadeAt">When the pod's interface was complete, with addresses and routes; null if it already existed.</param>
    /// <param name="ForwardingAt">When Open vSwitch had opened the port and confirmed its flows; null if they already existed.</param>
    /// <param name="SkippedRoutes">
    /// Routes that were not set, because another interface of the pod had one to the same destination. Null if all were set.
    /// </param>
    /// <param name="UserOfPort">The port's number on a bridge that is not Fabric's, which may exceed <see cref="OfPort"/>'s range.</param>
    public sealed record AttachmentReady(int Attempt, int HostIfIndex, MacAddress HostMac, int PodIfIndex, MacAddress Mac,
        OfPort OfPort, [property: Redact(Sensitive.Identifier)] string InterfaceUuid,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] DateTimeOffset? LinkMadeAt = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] DateTimeOffset? ForwardingAt = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull), JsonPropertyName("routesLeftOut")]
        ImmutableArray<PodRoute>? SkippedRoutes = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] int? UserOfPort = null) : PortEvent
    {
        public override string Describe() => $"ready: ofport {UserOfPort ?? OfPort.Value}, MAC {Mac}, host ifindex {HostIfIndex}"
            + (SkippedRoutes is { } routes
                ? $", without routes that another interface of the pod has: {string.Join(", ", routes.Select(r => r.Destination))}"
                : "");
    }

    /// <summary>A ready attachment was changed or repaired.</summary>
    public abstract record AttachmentChanged : PortEvent
    {
        private protected AttachmentChanged()
        {
        }
    }

    /// <summary>An external change to the link's host end, or to its port on a user-managed bridge, was reverted.</summary>
    /// <param name="Findings">What was found, a sentence each.</param>
    public sealed record LinkRepaired(ImmutableArray<string> Findings) : AttachmentChanged
    {
        public override string Describe() => $"the host's end of the pod's link was repaired: {string.Join(", ", Findings)}";
    }

    /// <summary>The node's routing mode has changed, and its pods' MTU with it.</summary>
    public sealed record MtuChanged(int MtuBytes) : AttachmentChanged
    {
        public override string Describe() => $"the pod's link has MTU {MtuBytes} now";
    }

    /// <summary>A chained CNI plugin changed the MAC of the pod's interface.</summary>
    public sealed record MacChanged(MacAddress Mac) : AttachmentChanged
    {
        public override string Describe() => $"the pod's interface has MAC {Mac} now";
    }

    /// <summary>An IPAM plugin that needs the interface first has given addresses.</summary>
    public sealed record AddressesLeased(DeferredIpamLease Lease) : AttachmentChanged
    {
        public override string Describe() => $"addresses {string.Join(", ", Lease.Addresses)} came from the IPAM plugin";
    }

    /// <summary>
    /// Records the port's settings on a user-managed bridge, after its mirrors changed or the node's state lost the settings.
    /// </summary>
    public sealed record UserBridgePortChanged([property: JsonPropertyName("place")] UserBridgePort Port) : AttachmentChanged
    {
        public override string Describe() =>
            $"the port is on bridge {Port.Bridge}, {(Port.Mirrors is { Length: > 0 } m ? $"in mirrors {string.Join(", ", m)}" : "in no mirror")}";
    }

    /// <summary>The configuration that service chains require of the interface has changed.</summary>
    public sealed record ChainsChanged([property: JsonPropertyName("use")] ServiceChainConfig Config) : AttachmentChanged
    {
        public override string Describe() => Config.ToString();
    }

    /// <summary>The attachment can't be completed; everything done for it is being undone.</summary>
    public sealed record AttachmentFailed(int Attempt, [property: Redact(Sensitive.Identifier)] string Stage,
        [property: Redact(Sensitive.Identifier)] string Code, string Message) : PortEvent
    {
        public override string Describe() => $"attachment failed at {Stage}: {Message}";
    }

    /// <summary>Host veth and namespace are both gone: the pod died without a DEL. The attachment is released after a grace period.</summary>
    public sealed record AttachmentOrphaned(string Finding) : PortEvent
    {
        public override string Describe() => $"orphaned: {Finding}";
    }

    public sealed record DetachRequested(int Attempt, string Reason) : PortEvent
    {
        public override string Describe() => $"detach requested: {Reason}";
    }

    /// <summary>Flows, Open vSwitch port and pod end are gone; address and ofport can be released.</summary>
    public sealed record PortUnplumbed(int Attempt) : PortEvent
    {
        public override string Describe() => "flows, Open vSwitch port and pod interface removed";
    }

    /// <summary>A step of the detachment failed and will be tried again.</summary>
    public sealed record DetachDelayed(int Attempt, [property: Redact(Sensitive.Identifier)] string Stage, string Reason) : PortEvent
    {
        public override string Describe() => $"detach delayed at {Stage}: {Reason}";
    }

    /// <summary>Another try at a detachment that was delayed or interrupted.</summary>
    public sealed record DetachRetried(int Attempt, string Reason) : PortEvent
    {
        public override string Describe() => $"detach tried again: {Reason}";
    }

    /// <summary>The attachment's address or ofport was released.</summary>
    /// <param name="Allocator">The address pool or bridge that had allocated it.</param>
    public sealed record AllocationReleased([property: JsonPropertyName("holder")] PersistenceId Allocator) : PortEvent
    {
        public override string Describe() => $"{(Allocator.Kind == "bridge" ? "ofport" : "address")} released to {Allocator}";
    }

    public sealed record Detached(int Attempt) : PortEvent
    {
        public override string Describe() => "detached";
    }
}

/// <summary>The Kubernetes pod behind an attachment, as CNI_ARGS names it.</summary>
public sealed record PodRef([property: Redact(Sensitive.Namespace)] string Namespace, [property: Redact(Sensitive.Pod)] string Name,
    [property: Redact(Sensitive.Uid)] string Uid)
{
    /// <summary>The pod as an object reference for event metadata.</summary>
    public ObjectRef ToObjectRef() => new("Pod", Namespace, Name, Uid, "");

    public override string ToString() => $"{Namespace}/{Name}";
}

/// <summary>A route in a pod; without a gateway it is on the link.</summary>
public sealed record PodRoute(Cidr Destination, IpAddress? Gateway);

/// <summary>
/// A network namespace's identity: device and inode of its nsfs file. Paths are reused; device and inode are not while the namespace exists.
/// </summary>
public sealed record SandboxRef(string Path, ulong Device, ulong Inode)
{
    public bool IsSameNamespace(SandboxRef other) => Device == other.Device && Inode == other.Inode;
}

/// <summary>The virtual network of an attachment.</summary>
/// <param name="Claimed">Addresses that the cluster gave the attachment individually, because they lie outside its node's block.</param>
public sealed record VirtualAttachment(NetworkName Network, ImmutableArray<IpAddress> Claimed);

/// <summary>
/// An IPAM plugin's gateways and DNS settings. Fabric does not apply them, but includes them in every ADD result.
/// </summary>
/// <param name="Gateways">One for each address, in the same order; null for an address without a gateway.</param>
/// <param name="Dns">Empty if it gave none.</param>
public sealed record DelegatedIpamResult(ImmutableArray<IpAddress?> Gateways, CniDns Dns);
