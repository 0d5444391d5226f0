using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath;
using Fabric.Linux.Route;

namespace Fabric.Compatibility.Agent;

/// <summary>With <c>--remove-cilium</c>, prevents startup on a node that still has Cilium's devices.</summary>
internal sealed class CiliumStartStep : IStartStep
{
    public Task<Action<NodeOptions>?> ResolveOptionsAsync(StartContext start, CancellationToken cancellationToken) =>
        Task.FromResult<Action<NodeOptions>?>(ThrowIfDevicesRemain);

    private static void ThrowIfDevicesRemain(NodeOptions options)
    {
        if (!options.Compatibility.RemovesCilium)
            return;
        using var netlink = RouteNetlink.Open();
        if (netlink.ListLinks().FirstOrDefault(new CiliumPlugin().OwnsDevice) is { } device)
        {
            throw new AgentException(
                $"Cilium's device {device.Name} is still on this node. Uninstall Cilium, and then delete this pod or run: fabric-node remove-cilium");
        }
    }
}
