using Fabric.Messages.Cni;

namespace Fabric.Cni;

/// <summary>Completes a DEL that no agent has handled: stores it for the next agent, deletes the pod's veth, and releases its IPAM lease.</summary>
/// <param name="netNs">The descriptor of the pod's network namespace, or -1.</param>
internal sealed class DelWithoutAgent(PluginInvocation call, DeferredDelFile file, int netNs)
{
    /// <summary>Whether the runtime repeats a DEL that has found no agent before.</summary>
    public bool IsRepeated => file.Exists;

    /// <summary>Returns what went wrong, for the error's details; null if the DEL has succeeded.</summary>
    public string? Run()
    {
        // A DHCP lease is released through the interface. Any other address must be out of use before it is released.
        var isLeaseFirst = IpamRelease.PluginOf(call) == "dhcp";
        var fault = isLeaseFirst ? null : Detach();
        var isReleased = IpamRelease.TryRelease(call, out var lease);
        if (isLeaseFirst && isReleased)
            fault = Detach();
        // The agent can't run the IPAM plugin later, so the runtime must repeat a DEL that has left a lease.
        return fault is null ? (isReleased ? null : lease) : lease.Length == 0 ? fault : fault + "; " + lease;
    }

    private string? Detach()
    {
        var (errno, index, alias) = (0, 0, "");
        using var links = netNs < 0 ? null : PodLinks.Open(netNs, out errno);
        if (links is not null)
            errno = links.Find(call.IfName, out index, out alias);
        if (errno != 0)
            return "the pod's interface can't be read: " + Libc.Describe(errno);
        // Without an agent every ADD fails, and the kubelet keeps trying with new containers. Their DELs would fill the directory.
        if (links is not null && index == 0 && !MayBeAttachedWithoutInterface())
            return null;
        // Store first: an interface that is gone without a stored DEL counts as orphaned.
        if (file.Store() is { } fault)
            return fault;
        // Any other interface is not Fabric's veth. A virtual function returns to the host with the namespace's end, or through the agent.
        if (links is not null && alias == CniProtocol.VethAliasPrefix + call.ContainerId + "/" + call.IfName && !IsMirrorPlugin())
            errno = links.Delete(index);
        return errno == 0 ? null : "the pod's interface can't be deleted: " + Libc.Describe(errno);
    }

    /// <summary>A result shows that an ADD has succeeded. A virtual function with a userspace driver never has an interface.</summary>
    private bool MayBeAttachedWithoutInterface() =>
        !TopLevelJson.Object(call.Stdin, "prevResult").IsEmpty || TopLevelJson.String(call.Stdin, "deviceID") is { Length: > 0 };

    /// <summary>The interface belongs to an earlier plugin of the list, whose DEL follows.</summary>
    private bool IsMirrorPlugin() => TopLevelJson.String(call.Stdin, "type") is "ovs-mirror-producer" or "ovs-mirror-consumer";
}
