using System.CommandLine;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>The commands that change the cluster: <c>fabric node drain|undrain|remove</c>, <c>fabric upgrade finalize</c>,
/// <c>fabric cidr add</c>, <c>fabric network create|list|delete</c>.</summary>
/// <remarks>The commands ask for no confirmation. The agent refuses what must not happen by mistake, and says why.</remarks>
internal sealed partial class OperationCommands(CommonOptions common, Action<Command, string[]> add)
{
    private readonly Argument<string> _node = new("NAME") { Description = "The node's name, as in fabric members" };

    public Command Node()
    {
        var uid = new Option<string?>("--uid")
        {
            Description = "Remove an earlier node of that name, which has this uid. fabric members lists it while it has a pod CIDR", HelpName = "UID",
        };
        var force = new Option<bool>("--force")
        {
            Description = "Remove the node although its agent runs. The agent joins again, possibly with another pod CIDR",
        };
        var remove = Make("remove", "Removes a dead node from the cluster and frees its pod CIDR. Make sure first that its pods are gone.",
            AdminPaths.RemoveNode,
            parsed => [("node", parsed.GetValue(_node)), ("uid", parsed.GetValue(uid)), ("force", parsed.GetValue(force) ? "true" : null)],
            "fabric node remove node-c", "fabric node remove node-c --uid 5ad1ca3e");
        remove.Add(_node);
        remove.Add(uid);
        remove.Add(force);
        var node = new Command("node", "Drains nodes and removes them from the cluster.")
        {
            OfNode("drain", "Stops a node from taking new pods. When its pods are gone and its agent stops, its pod CIDR becomes free.",
                AdminPaths.DrainNode),
            OfNode("undrain", "Lets a drained node take pods again.", AdminPaths.UndrainNode),
            remove,
        };
        add(node, ["fabric node drain node-c", "fabric node remove node-c"]);
        return node;
    }

    public Command Upgrade()
    {
        var finalize = Make("finalize", "Finalizes the cluster's upgrade, after which no agent can roll back. Refused while a node runs the previous release "
            + "or is unreachable.", AdminPaths.FinalizeUpgrade, _ => [], "fabric upgrade finalize");
        var upgrade = new Command("upgrade", "Finalizes upgrades. fabric status shows whether one is pending.") { finalize };
        add(upgrade, ["fabric upgrade finalize"]);
        return upgrade;
    }

    public Command Cidr()
    {
        var range = new Argument<string>("CIDR") { Description = "The CIDR to add, such as 10.245.0.0/16" };
        var length = new Option<int?>("--node-prefix-length")
        {
            Description = "The size of each node's block. Default: 24, and 64 for IPv6", HelpName = "N",
        };
        var more = Make("add", "Adds a CIDR for pods to the running cluster. It can't be removed again.", AdminPaths.AddCidr,
            parsed => [("cidr", parsed.GetValue(range)), ("nodePrefixLength", parsed.GetValue(length)?.ToString(
                System.Globalization.CultureInfo.InvariantCulture))],
            "fabric cidr add 10.245.0.0/16");
        more.Add(range);
        more.Add(length);
        var cidr = new Command("cidr", "Adds pod addresses to the cluster.") { more };
        add(cidr, ["fabric cidr add 10.245.0.0/16 --node-prefix-length 24"]);
        return cidr;
    }

    private Command OfNode(string name, string promise, string path)
    {
        var command = Make(name, promise, path, parsed => [("node", parsed.GetValue(_node))], $"fabric node {name} node-c");
        command.Add(_node);
        return command;
    }

    /// <summary>A command that posts its parameters to the agent, and prints what was done.</summary>
    public Command Make(string name, string promise, string path,
        Func<ParseResult, IEnumerable<(string Name, string? Value)>> parameters, params string[] examples)
    {
        var command = new Command(name, promise);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var query = string.Join('&', parameters(parsed).Where(p => p.Value is not null)
                .Select(p => $"{p.Name}={Uri.EscapeDataString(p.Value!)}"));
            using var agent = common.Connect(parsed);
            var (body, answer) = await agent.PostAsync($"{path}?{query}", AdminJson.Default.OperationAnswer, cancellationToken);
            if (common.IsJson(parsed))
            {
                await using var stdout = new AnswerStream();
                await stdout.WriteAsync(body, cancellationToken);
            }
            else
            {
                await using var output = FabricCommand.Buffered();
                output.Write($"{answer.Done}\n");
            }
            return ExitCode.Ok;
        });
        add(command, examples);
        return command;
    }
}
