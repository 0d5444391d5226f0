using System.Collections.Immutable;
using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric check</c> and <c>fabric check upgrade</c></summary>
internal sealed class CheckCommand(CommonOptions common, Kubectl kubectl)
{
    public const string Name = "check";

    /// <summary>The number of nodes checked concurrently, which is also the default sample size.</summary>
    private const int GroupSize = 20;

    private readonly Option<string[]> _values = new("--values", "-f")
    {
        Description = "A values file of the Helm chart, with the image and options to check. Default: those that are installed",
        HelpName = "FILE", Recursive = true,
    };

    private readonly Option<string?> _image =
        new("--image") { Description = "The image to check. It overrides the values", HelpName = "IMAGE", Recursive = true };

    private readonly Option<string?> _nodes = new("--nodes")
    {
        Description = $"The nodes to check. Default: at most {GroupSize}; --all-nodes checks all", HelpName = "NAME[,…]", Recursive = true,
    };

    private readonly Option<int> _timeout = new("--pod-timeout")
    {
        Description = "How long a test pod may take to start", HelpName = "SECONDS", DefaultValueFactory = _ => 60, Recursive = true,
    };

    private readonly Option<string?> _since = new("--since")
    {
        Description = "Evaluate the connections since this time: 1d, 02:30, 2026-05-04T03:02:01Z", HelpName = "WHEN", DefaultValueFactory = _ => "7d",
    };

    public Command Create(Action<Command, string[]> examples)
    {
        var upgrade = new Command("upgrade",
            $"""
            Lets a new image replay each node's journal, and lists the flows and verdicts that it would change. Nothing is upgraded.
            It also lists each recorded connection that the new version's policy rules would cut, with a policy that keeps it.

            Exit code {ExitCode.Failure}: the new version refuses the options or a journal, or would cut a connection.
            {ExitCode.Unreachable}: no connection is known to be cut, but flow records are missing.
            """) { _since };
        upgrade.SetAction((parsed, cancellationToken) => RunAsync(parsed, isUpgrade: true, cancellationToken));
        var check = new Command(Name,
            $"""
            Checks whether a cluster can run Fabric. Once Fabric is installed, it also sends packets between test pods.
            Exit code {ExitCode.Failure}: a check failed. {ExitCode.Unreachable}: the connection to the cluster failed.

            It runs on your machine, and takes kubectl's connection options such as --context. It deletes its pods when it ends.
            """)
        {
            _values, _image, _nodes, _timeout, upgrade,
        };
        check.SetAction((parsed, cancellationToken) => RunAsync(parsed, isUpgrade: false, cancellationToken));
        examples(check, ["fabric check -f values.yaml", "fabric check", "fabric check --nodes node-a,node-b --verbose"]);
        examples(upgrade, ["fabric check upgrade --image registry.example/fabric:0.2.0", "fabric check upgrade -f values.yaml --all-nodes -o json"]);
        return check;
    }

    private async Task<int> RunAsync(ParseResult parsed, bool isUpgrade, CancellationToken cancellationToken)
    {
        if (parsed.GetValue(_timeout) is < 1 or > 900)
            throw new CommandException(ExitCode.Usage, $"--pod-timeout {parsed.GetValue(_timeout)}: give 1 to 900 seconds");
        var since = isUpgrade ? HistoryOptions.ParseTime(parsed, _since)!.Value : default;
        if (since > DateTimeOffset.UtcNow)
            throw new CommandException(ExitCode.Usage, $"--since {parsed.GetValue(_since)} is in the future: write a past time, such as 7d");
        var api = new KubectlReader(kubectl);
        var installation = await ReadInstallationAsync(parsed, isUpgrade, cancellationToken);
        var nodeNames = common.GetNodeNames(parsed, _nodes);
        var all = await ClusterNode.ListAsync(api, nodeNames, cancellationToken);
        var nodes = nodeNames.Length > 0 || parsed.GetValue(common.AllNodes) ? all : Sample(all);
        ProgressLine.WriteMessage(
            $"Checking {(nodes.Length < all.Length ? $"{nodes.Length} of " : "")}{all.Length} {(all.Length == 1 ? "node" : "nodes")} "
            + $"with {installation.Image}");
        var agents = new AgentChecks(kubectl, api);
        (installation, var results) = await new ClusterChecks(kubectl, api).RunAsync(installation, nodes, cancellationToken);
        var sizing = new SizingChecks(nodeNames.Length == 0 ? all : await ClusterNode.ListAsync(api, [], cancellationToken));
        results.AddRange(sizing.CheckResources(installation.Resources));
        results.AddRange(await agents.RunAsync(nodes, checksOptions: !isUpgrade, cancellationToken));
        var run = new CheckRun(kubectl, installation, TimeSpan.FromSeconds(parsed.GetValue(_timeout)), cancellationToken);
        var connections = new ConnectionChecks(run, nodes.FirstOrDefault(node => agents.IsReady(node.Name)), since);
        var upgrade = new UpgradeChecks(run, connections);
        // Skip the nodes' checks if a CIDR could not be detected, because the agent's options are then incomplete.
        if (!installation.Options.ContainsValue(ClusterChecks.Undetected))
        {
            foreach (var group in Groups([.. nodes.Where(node => !node.IsKubeletUnresponsive)]))
                results.AddRange(isUpgrade ? await upgrade.RunAsync(group) : await CheckAsync(run, agents, sizing, group));
        }
        if (isUpgrade && !connections.HasRun)
            results.Add(ConnectionChecks.NotChecked("the new version has replayed no journal"));
        var report = new CheckReport(installation.IsInstalled, installation.Image!, [.. nodes.Select(node => node.Name)], [.. results],
            isUpgrade ? upgrade.Changes : null) { Cuts = connections.Cuts };
        await ResultPrinter.WriteAsync(common, parsed, report, () => DiagnosticsJson.Default.CheckReport,
            (r, output) => CheckView.Write(r, installation.UsesHelm, parsed.GetValue(common.Verbose), output));
        return report.ToExitCode();
    }

    private static async Task<List<CheckResult>> CheckAsync(CheckRun run, AgentChecks agents, SizingChecks sizing, ClusterNode[] group)
    {
        var onNodes = new NodeChecks(run, agents, sizing).RunAsync(group);
        var betweenPods = new PodChecks(run).RunAsync([.. group.Where(node => agents.IsReady(node.Name))]);
        // Both must have cleaned up before a failure of either ends the command.
        return [.. (await Task.WhenAll(onNodes, betweenPods)).SelectMany(results => results)];
    }

    private async Task<Installation> ReadInstallationAsync(ParseResult parsed, bool isUpgrade, CancellationToken cancellationToken)
    {
        var files = parsed.GetValue(_values) ?? [];
        if (isUpgrade && files.Length == 0 && parsed.GetValue(_image) is null)
            throw new CommandException(ExitCode.Usage, "name the new version: --image IMAGE, or -f with your new Helm values");
        var installation = files.Aggregate(await Installation.ReadAsync(kubectl, cancellationToken), (before, file) => before.WithValues(file));
        if (isUpgrade && !installation.IsInstalled)
            throw new CommandException(ExitCode.Usage, "Fabric is not installed in this cluster, so there is nothing to upgrade: run fabric check");
        return installation with
        {
            Image = parsed.GetValue(_image) ?? installation.Image
                ?? throw new CommandException(ExitCode.Usage, "Fabric is not installed yet, so name its image: --image IMAGE, or -f with your Helm values"),
        };
    }

    /// <summary>Picks evenly spaced nodes. Nodes of one node pool have similar names, so this covers most pools.</summary>
    private static ImmutableArray<ClusterNode> Sample(ImmutableArray<ClusterNode> nodes) =>
        nodes.Length <= GroupSize ? nodes : [.. Enumerable.Range(0, GroupSize).Select(i => nodes[i * nodes.Length / GroupSize])];

    /// <summary>Groups of equal size, so that no node is left without a peer.</summary>
    private static IEnumerable<ClusterNode[]> Groups(ClusterNode[] nodes)
    {
        var count = (nodes.Length + GroupSize - 1) / GroupSize;
        return nodes.Index().GroupBy(n => n.Index % count, n => n.Item).Select(group => group.ToArray());
    }
}

/// <summary>The context that all checks of one run share.</summary>
internal sealed record CheckRun(Kubectl Kubectl, Installation Installation, TimeSpan PodTimeout, CancellationToken Interrupted)
{
    public string ProbeToken { get; } = $"fabric-check-{Guid.NewGuid():N}";
}
