using System.CommandLine;
using System.Globalization;
using Fabric.CommandLine.Commands;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric network create|list|delete</c></summary>
internal sealed partial class OperationCommands
{
    private readonly Argument<string> _network = new("NAME") { Description = "The network's name, as in the 'network' field of a CNI configuration" };

    public Command NetworkCommand(Command list)
    {
        tree.SetExamples(list, ["fabric network list", "fabric network list -o json | jq '.networks[].vni'"]);
        var delete = OperationCommand.Create(tree, "delete", "Deletes a virtual network that has no pods.", AdminPaths.DeleteNetwork,
            parsed => [("network", parsed.GetValue(_network))], "fabric network delete blue");
        delete.Add(_network);
        var network = new Command("network", "Creates, lists and deletes virtual networks.") { NetworkCreateCommand(), list, delete };
        tree.SetExamples(network, ["fabric network create blue --subnet 10.9.0.0/16", "fabric network list", "fabric network delete blue"]);
        return network;
    }

    private Command NetworkCreateCommand()
    {
        var subnet = new Option<string>("--subnet")
        {
            Description = "The subnet of its pods, one for each address family. Subnets of routed networks must not overlap",
            HelpName = "CIDR[,CIDR6]",
            Required = true,
        };
        var gateway = new Option<string?>("--gateway")
        {
            Description = "The pods' gateway address. Default: each subnet's first address", HelpName = "IP[,IP6]",
        };
        var exclude = new Option<string?>("--exclude") { Description = "Addresses and CIDRs that no pod may get", HelpName = "A[,B…]" };
        var vni = new Option<int?>("--vni") { Description = "The network's VNI. Default: the next free one from 4096 up", HelpName = "N" };
        var length = new Option<string?>("--block-prefix-length")
        {
            Description = "The size of each node's block. Default: 26, and 120 for IPv6", HelpName = "N[,N6]",
        };
        var routed = new Option<bool>("--routed") { Description = "Route between this and all other routed networks. Default: isolated" };
        var create = OperationCommand.Create(tree, "create", "Creates a virtual network. It can't be changed afterwards.", AdminPaths.CreateNetwork,
            parsed =>
            [
                ("network", parsed.GetValue(_network)), ("subnet", parsed.GetValue(subnet)), ("gateway", parsed.GetValue(gateway)),
                ("exclude", parsed.GetValue(exclude)), ("vni", parsed.GetValue(vni)?.ToString(CultureInfo.InvariantCulture)),
                ("blockPrefixLength", parsed.GetValue(length)), ("routed", parsed.GetValue(routed) ? "true" : null),
            ],
            "fabric network create blue --subnet 10.9.0.0/16",
            "fabric network create red --subnet 10.9.0.0/24,fd09::/64 --exclude 10.9.0.250 --block-prefix-length 27");
        create.Add(_network);
        foreach (var option in (Option[])[subnet, gateway, exclude, vni, length, routed])
            create.Add(option);
        return create;
    }
}
