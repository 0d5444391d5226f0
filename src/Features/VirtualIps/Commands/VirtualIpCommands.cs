using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary><c>fabric addresses</c> and <c>fabric convert metallb</c>, and virtual IPs in the other commands.</summary>
internal sealed class VirtualIpCommands : ICommandSource, INodeLocator, IClusterObjects
{
    public IEnumerable<string> Resources => ["addresspools.fabric.cni.dev"];

    public void AddTo(CommandTree tree)
    {
        tree.Add(CommandGroup.State, AddressesCommand.Create(tree.Common), "fabric addresses", "fabric addresses --at 02:55",
            "fabric addresses -o json | jq '.addresses[] | select(.holder.namespace == \"shop\")'");
        ConvertCommand.Add(tree, new MetalLbCommand(tree.Common, tree.Kubectl).Create(), "fabric convert metallb >pools.yaml",
            "fabric convert metallb -f metallb.yaml | kubectl apply -f -");
    }

    public async Task<NodeName?> FindAsync(AgentClient agent, IpAddress address, CancellationToken cancellationToken)
    {
        var (_, result) = await agent.GetAsync(VirtualIpPaths.Addresses, VirtualIpResultJson.Default.AddressesResult, cancellationToken);
        return result.Addresses.FirstOrDefault(a => a.Address == address)?.Assignment?.Node;
    }
}
