using System.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>The commands that change the cluster: <c>fabric node drain|undrain|remove</c>, <c>fabric upgrade finalize</c>,
/// <c>fabric cidr add</c>, <c>fabric network create|list|delete</c>.</summary>
/// <remarks>The commands don't prompt for confirmation. The agent rejects unsafe operations, and gives the reason.</remarks>
internal sealed partial class OperationCommands(CommandTree tree)
{
    private readonly Argument<string> _node = new("NAME") { Description = "The node, as in fabric members: NAME or node/NAME" };

    public Command NodeCommand()
    {
        var uid = new Option<string?>("--uid")
        {
            Description = "Remove an earlier node of that name, which has this uid. fabric members lists it while it has a pod CIDR", HelpName = "UID",
        };
        var force = new Option<bool>("--force")
        {
            Description = "Remove the node although its agent runs. The agent joins again, possibly with another pod CIDR",
        };
        var remove = OperationCommand.Create(tree, "remove",
            "Removes a dead node from the cluster and frees its pod CIDR. Make sure first that its pods are gone.",
            AdminPaths.RemoveNode,
            parsed => [("node", NodeOf(parsed)), ("uid", parsed.GetValue(uid)), ("force", parsed.GetValue(force) ? "true" : null)],
            "fabric node remove node-c", "fabric node remove node-c --uid 5ad1ca3e90b7f214");
        remove.Add(_node);
        remove.Add(uid);
        remove.Add(force);
        var node = new Command("node", "Drains nodes and removes them from the cluster.")
        {
            NodeSubcommand("drain", "Stops a node from taking new pods. When its pods are gone and its agent stops, its pod CIDR becomes free.",
                AdminPaths.DrainNode),
            NodeSubcommand("undrain", "Lets a drained node take pods again.", AdminPaths.UndrainNode),
            remove,
        };
        tree.SetExamples(node, ["fabric node drain node-c", "fabric node remove node-c"]);
        return node;
    }

    public Command UpgradeCommand()
    {
        var finalize = OperationCommand.Create(tree, "finalize",
            "Finalizes the cluster's upgrade, after which no agent can roll back. Refused while a node runs the previous release "
            + "or is unreachable.", AdminPaths.FinalizeUpgrade, _ => [], "fabric upgrade finalize");
        var upgrade = new Command("upgrade", "Finalizes upgrades. fabric status shows whether one is pending.") { finalize };
        tree.SetExamples(upgrade, ["fabric upgrade finalize"]);
        return upgrade;
    }

    public Command CidrCommand()
    {
        var range = new Argument<string>("CIDR") { Description = "The CIDR to add, such as 10.245.0.0/16" };
        var length = new Option<int?>("--node-prefix-length")
        {
            Description = "The size of each node's block. Default: 24, and 64 for IPv6", HelpName = "N",
        };
        var add = OperationCommand.Create(tree, "add", "Adds a CIDR for pods to the running cluster. It can't be removed again.", AdminPaths.AddCidr,
            parsed => [("cidr", parsed.GetValue(range)), ("nodePrefixLength", parsed.GetValue(length)?.ToString(
                System.Globalization.CultureInfo.InvariantCulture))],
            "fabric cidr add 10.245.0.0/16");
        add.Add(range);
        add.Add(length);
        var cidr = new Command("cidr", "Adds pod addresses to the cluster.") { add };
        tree.SetExamples(cidr, ["fabric cidr add 10.245.0.0/16 --node-prefix-length 24"]);
        return cidr;
    }

    private string NodeOf(ParseResult parsed) => CommonOptions.WithoutNodeKind(parsed.GetValue(_node)!);

    private Command NodeSubcommand(string name, string description, string path)
    {
        var command = OperationCommand.Create(tree, name, description, path, parsed => [("node", NodeOf(parsed))], $"fabric node {name} node-c");
        command.Add(_node);
        return command;
    }
}
