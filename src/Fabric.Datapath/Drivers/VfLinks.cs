using System.Collections.Immutable;
using System.Net.NetworkInformation;
using Fabric.Entities;
using Fabric.Linux;
using Fabric.Linux.Pods;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>Moves SR-IOV virtual functions (VFs) into pods and back to the host.</summary>
/// <remarks>Thread-safe. Concurrent attachments of one VF are serialized, so the second finds it already taken.</remarks>
/// <param name="hostNamespace">The host's network namespace.</param>
internal sealed class VfLinks(RouteNetlink host, NetworkNamespace hostNamespace, PodLink links, PciFunctions functions)
{
    private readonly Lock _lock = new();

    public VfLookup Find(string address)
    {
        var (topology, requirement) = functions.Find(address);
        if (topology is null)
            return new VfLookup.Invalid(requirement!);
        var all = host.ListLinks();
        if (FindByName(all, topology.Representor) is not { } representor || FindByName(all, topology.Uplink) is not { } uplink)
        {
            return new VfLookup.Unavailable(
                $"its representor {topology.Representor} or its NIC's device {topology.Uplink} is not in the node's network namespace", null);
        }
        var device = topology.Devices.Select(name => FindByName(all, name)).OfType<Link>().FirstOrDefault();
        if (device is null && !topology.HasUserspaceDriver)
        {
            return new VfLookup.Unavailable(
                "it has no network device on the node: a pod still has it, or it has no driver", new InterfaceName(representor.Name));
        }
        var mac = device?.Mac ?? host.FindFunctionMac(uplink.Index, topology.Number);
        return new VfLookup.Found(
            new VirtualFunction(address, device?.Name, mac is null ? default : MacAddress.From(mac), (device ?? representor).MtuBytes),
            new InterfaceName(representor.Name), UplinksOf(uplink, all));
    }

    /// <summary>The devices that may connect a NIC to a bridge: its bond and all members of that bond, or else the NIC's own device.</summary>
    internal static ImmutableArray<string> UplinksOf(Link uplink, IReadOnlyList<Link> all) =>
        uplink.MasterIndex > 0 && all.FirstOrDefault(l => l.Index == uplink.MasterIndex) is { Kind: "bond" } bond
            ? [bond.Name, .. all.Where(l => l.MasterIndex == bond.Index).Select(l => l.Name)]
            : [uplink.Name];

    /// <param name="spec">As for a veth pair, with the representor as the host's end.</param>
    public PodLinkFacts Attach(PodLinkSpec spec, AttachmentId attachment, VirtualFunction function)
    {
        lock (_lock)
        {
            var representor = host.FindLink(spec.HostInterfaceName) ?? throw AttachError($"there is no representor {spec.HostInterfaceName} any more");
            var mac = spec.Mac ?? function.Mac.ToPhysical();
            if (!mac.Equals(function.Mac.ToPhysical()) && !TrySetMac(function, mac) && function.NetDevice is null)
            {
                throw AttachError($"its NIC can't set the MAC of virtual function {function.Address}, so the pod's application must set it; "
                    + "remove mac from the request");
            }
            host.ChangeLink(representor.Index, new LinkChange { Alias = LinkAlias.OfRepresentor(attachment), MtuBytes = spec.MtuBytes });
            host.ChangeLink(representor.Index, new LinkChange { Up = true });
            if (function.NetDevice is null)
            {
                return new PodLinkFacts
                {
                    HostIndex = representor.Index, HostMac = representor.Mac, PodIndex = 0, PodMac = mac, MtuBytes = spec.MtuBytes,
                    Namespace = spec.Namespace.Id, Adopted = false,
                };
            }
            var device = functions.DevicesOf(function.Address).FirstOrDefault(name => host.FindLink(name) is not null) ?? function.NetDevice;
            return links.AttachDevice(spec with { Attachment = LinkAlias.OfFunction(attachment) }, device);
        }
    }

    /// <summary>Moves the VF back to the host, wherever a crash or the pod's deletion has left it. Idempotent.</summary>
    /// <param name="pod">The pod's namespace; null if no CNI request has supplied it.</param>
    /// <exception cref="KernelException">The VF is still in the pod's namespace.</exception>
    public void Release(AssignedVf assigned, NetworkNamespace? pod)
    {
        var alias = LinkAlias.OfFunction(assigned.Attachment);
        var function = assigned.Function;
        using var reopened = pod is null && assigned.Sandbox is { } sandbox ? LinuxSandbox.Find(sandbox) : null;
        lock (_lock)
        {
            if (function.NetDevice is { } name)
            {
                var names = functions.DevicesOf(function.Address);
                var before = new PodDevice(name, function.Mac == default ? null : function.Mac.ToPhysical(), function.MtuBytes > 0 ? function.MtuBytes : null);
                var isOnHost = links.ReturnDevice(before, hostNamespace, pod ?? reopened,
                    l => l.Alias == alias || l.Alias.Length == 0 && names.Contains(l.Name),
                    l => assigned.IsForeign ? l.Alias.Length == 0 && l.Name == assigned.Attachment.IfName.Value : l.Alias == alias);
                if (!isOnHost && pod is null && reopened is null && functions.Exists(function.Address))
                {
                    throw new KernelException(RejectionCode.Sandbox, "return a virtual function",
                        $"virtual function {function.Address} is still in the pod's network namespace; to return it, send a DEL with CNI_NETNS, "
                            + "or delete the namespace", isTransient: true);
                }
            }
            if (!assigned.IsForeign && function.Mac != default)
                TrySetMac(function, function.Mac.ToPhysical());
            if (host.FindLink(assigned.Representor.Value) is { } representor && representor.Alias == LinkAlias.OfRepresentor(assigned.Attachment))
                host.ChangeLink(representor.Index, new LinkChange { Alias = "" });
        }
    }

    /// <summary>Sets the VF's MAC through the physical function. The NIC may otherwise drop the pod's frames.</summary>
    /// <returns>False if the NIC's driver does not support it.</returns>
    private bool TrySetMac(VirtualFunction function, PhysicalAddress mac) =>
        functions.Find(function.Address).Topology is { } topology && host.FindLink(topology.Uplink) is { } uplink
        && (mac.Equals(host.FindFunctionMac(uplink.Index, topology.Number)) || host.SetFunctionMac(uplink.Index, topology.Number, mac));

    private static KernelException AttachError(string reason) => new(RejectionCode.Kernel, "attach a virtual function", reason, isTransient: false);

    private static Link? FindByName(IReadOnlyList<Link> all, string name) => all.FirstOrDefault(l => l.Name == name);
}
