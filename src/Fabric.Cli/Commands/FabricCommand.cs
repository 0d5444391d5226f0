using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Parsing;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Builds and runs the commands of the <c>fabric</c> CLI, and maps failures to exit codes.</summary>
internal static class FabricCommand
{
    /// <summary>The time that an interrupted command gets to delete its temporary files. It allows for a busy machine.</summary>
    private static readonly TimeSpan s_exitTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The options that may precede the command, and take the next argument as their value.</summary>
    private static readonly string[] s_optionsWithValue = ["--admin-socket", "--namespace", "-n", "--node", "--output", "-o"];

    /// <param name="serveUi">Serves the web UI; null to delegate to a separate program (<see cref="UiCommand"/>).</param>
    public static async Task<int> RunAsync(string[] args, Func<UiRequest, CancellationToken, Task<int>>? serveUi = null)
    {
        if (args.SequenceEqual(KubectlExec.ProbeArguments))
            return ExitCode.MarkedOk;
        if (args is not [KubectlExec.MarkSuccessOption, .. var marked])
            return await RunReportingAsync(args, serveUi);
        var exitCode = await RunReportingAsync(marked, serveUi);
        return exitCode == ExitCode.Ok ? ExitCode.MarkedOk : exitCode;
    }

    private static async Task<int> RunReportingAsync(string[] args, Func<UiRequest, CancellationToken, Task<int>>? serveUi)
    {
        try
        {
            if (TeamScope.FromEnvironment() is { } team)
                return await TeamCommand.RunAsync(args, team);
            if (Kubectl.FromArgs(args) is (var kubectl, var fabricArgs) && UsesKubectl(fabricArgs))
                return await InvokeAsync(fabricArgs, serveUi, kubectl);
            return KubectlPlugin.IsInvokedAsPlugin() ? await KubectlPlugin.RunAsync(args, serveUi) : await InvokeAsync(args, serveUi);
        }
        catch (CommandException e)
        {
            foreach (var (index, line) in e.Lines.Index())
                ProgressLine.WriteMessage(index == 0 ? $"fabric: {line}" : line);
            return e.ExitCode;
        }
        catch (Exception e) when (e is HistoryException or JournalException or KubernetesException)
        {
            ProgressLine.WriteMessage($"fabric: {e.Message}");
            return e is HistoryException { IsOvsUnavailable: true } ? ExitCode.Unreachable : ExitCode.Failure;
        }
        catch (JsonException e) when (UsesKubectl(Kubectl.FromArgs(args).Others) || KubectlPlugin.IsInvokedAsPlugin())
        {
            ProgressLine.WriteMessage($"fabric: kubectl's output is incomplete or not JSON: {KubectlExec.Remedy}, and try again");
            ProgressLine.WriteMessage(e.Message);
            return ExitCode.Unreachable;
        }
        catch (OperationCanceledException)
        {
            return ExitCode.Interrupted;
        }
        catch (IOException e) when (e.HResult == StdoutStream.BrokenPipe)
        {
            // The reader closed the pipe because it had enough, as in fabric events | head.
            return ExitCode.Ok;
        }
        catch (IOException e)
        {
            ProgressLine.WriteMessage($"fabric: {e.Message}");
            return ExitCode.Failure;
        }
    }

    /// <summary>Whether the command runs on this machine and reaches the cluster through kubectl, also as <c>kubectl fabric</c>.</summary>
    public static bool UsesKubectl(IReadOnlyList<string> args) =>
        CommandNameOf(args) is CheckCommand.Name or SupportBundleCommand.Name or ConvertCommand.Name;

    public static Task<int> InvokeAsync(string[] args, Func<UiRequest, CancellationToken, Task<int>>? serveUi, Kubectl? kubectl = null) =>
        InvokeAsync(BuildRoot(serveUi, kubectl).Parse(args));

    public static async Task<int> InvokeAsync(ParseResult parsed)
    {
        // With --help, the rest of the command line need not be complete.
        if (parsed.Errors.Count > 0 && parsed.Action is not HelpWithExamples)
        {
            foreach (var error in parsed.Errors)
                ProgressLine.WriteMessage($"fabric: {error.Message}");
            ProgressLine.WriteMessage($"See: {CommandPath(parsed)} --help");
            return ExitCode.Usage;
        }
        ProgressLine.Begin();
        try
        {
            return await parsed.InvokeAsync(new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = s_exitTimeout });
        }
        finally
        {
            ProgressLine.End();
            FetchedJournals.Delete();
        }
    }

    internal static RootCommand BuildRoot(Func<UiRequest, CancellationToken, Task<int>>? serveUi = null, Kubectl? kubectl = null) =>
        BuildTree(new CommonOptions(), serveUi, kubectl ?? new Kubectl([])).Root;

    internal static CommandTree BuildTree(CommonOptions common, Func<UiRequest, CancellationToken, Task<int>>? serveUi, Kubectl kubectl)
    {
        var root = new RootCommand("Explains why connections fail, shows the network's state and history, and administers a Fabric cluster.")
        {
            common.AdminSocket,
            common.Output,
            common.Verbose,
            common.Node,
            common.AllNodes,
        };
        root.Directives.Add(new CompletionDirective());
        var tree = new CommandTree(root, common, kubectl);

        var status = CreateQuery(common, "status", "Shows a summary of the node's state. Exit code 1: the node is not ready.",
            AdminPaths.Status, () => AdminJson.Default.StatusResult, StatusView.Write, s => s.Readiness.Ready ? ExitCode.Ok : ExitCode.Failure);
        tree.Add(CommandGroup.State, tree.ListFirst(status, rank: 60), "fabric status", "fabric status --all-nodes");
        tree.Add(CommandGroup.State, MembersCommand.Create(common), "fabric members", "fabric members --watch", "fabric members --at 02:55");
        tree.Add(CommandGroup.State, MeshCommand.Create(common), "fabric mesh", "fabric mesh --network blue", "fabric mesh --at 02:55");
        tree.Add(CommandGroup.State, PortsCommand.Create(common), "fabric ports --verbose", "fabric ports --node node-b", "fabric ports --at 02:55",
            "fabric ports deploy/web -n shop", "fabric ports --at -10m --journal node-a.db");
        tree.Add(CommandGroup.State, IpsCommand.Create(common), "fabric ips", "fabric ips -o json | jq '.pools[] | {pool, used, free}'",
            "fabric ips --at 02:55");
        tree.Add(CommandGroup.State, FlowsCommand.Create(common), "fabric flows | grep web-0", "fabric flows --at '#1234' | ovs-ofctl add-flows br-scratch -");
        tree.Add(CommandGroup.State, ActorsCommand.Create(common), "fabric actors", "fabric actors port/4f1d3f3b0c5e/eth0",
            "fabric actors -o json | jq '.actors[] | select(.restarts > 0)'");
        tree.Add(CommandGroup.History, DiffCommand.Create(common), "fabric diff 02:50 02:55", "fabric diff 10m --pod default/web-0",
            "fabric diff '#1200' '#1234' --flows");
        tree.Add(CommandGroup.History, EventsCommand.Create(common), "fabric events deploy/web -n shop", "fabric events --since 10m --follow",
            "fabric events --node node-c", "fabric events --all-nodes --since 10m",
            "fabric events --journal /var/lib/fabric/journal.db --kind node -v");
        tree.Add(CommandGroup.History, JournalCommand.Create(common, tree.SetExamples));
        tree.Add(CommandGroup.Troubleshooting, VerifyCommand.Create(common), "fabric verify",
            "fabric verify -o json | jq '.differences[] | {what, subject, because}'");
        tree.Add(CommandGroup.History, ReplayCommand.Create(common), "fabric replay --from -10m", "fabric replay --until 02:55 --step",
            "fabric replay --until 02:55 --into ovs");
        tree.Add(CommandGroup.History, ExplainCommand.Create(common, tree.SetExamples));
        tree.Add(CommandGroup.History, IpCommand.Create(common, tree.SetExamples));
        tree.Add(CommandGroup.History, TimelineCommand.Create(common), "fabric timeline default/web-0", "fabric timeline deploy/web -n shop",
            "fabric timeline --correlation 3f0c2c1e5a77");
        tree.Add(CommandGroup.Connections, TraceCommand.Create(common), "fabric trace deploy/web svc/db:5432 -n shop",
            "fabric trace default/web-0 default/db-0 --port 5432",
            "fabric trace default/web-0 192.0.2.53 --proto udp --port 53",
            "fabric trace default/web-0 default/db-0 --at 02:55 --journal node-a.db --journal node-b.db");
        tree.Add(CommandGroup.Connections, tree.ListFirst(UiCommand.Create(common, serveUi), rank: 40), "fabric ui",
            "fabric ui --journal night.fabric-journal.gz", "fabric ui --journal node-a.db --journal node-b.db");
        tree.Add(CommandGroup.Troubleshooting, tree.ListFirst(new CheckCommand(common, kubectl).Create(tree.SetExamples), rank: 50));
        tree.Add(CommandGroup.Troubleshooting, new SupportBundleCommand(common, kubectl).Create(), "fabric support-bundle",
            "fabric support-bundle incident.tar.gz --since 2h --redact=false",
            "fabric support-bundle --local");
        tree.Add(CommandGroup.Other, RelayCommand.Create(common));
        tree.Add(CommandGroup.Other, ProbeCommand.Create());
        var operations = new OperationCommands(tree);
        tree.Add(CommandGroup.Administration, operations.NodeCommand());
        tree.Add(CommandGroup.Administration, operations.UpgradeCommand());
        tree.Add(CommandGroup.Administration, operations.CidrCommand());
        tree.Add(CommandGroup.Administration, operations.NetworkCommand(CreateQuery(common, "list", "Lists the virtual networks.",
            AdminPaths.Networks, () => AdminJson.Default.NetworksResult, Tables.WriteNetworks)));
        foreach (var feature in InstalledFeatures.Of<ICommandSource>())
            feature.AddTo(tree);
        var version = new Command("version", "Shows the version of this command. fabric status shows the agent's.");
        version.SetAction(_ => TextOutput.Stdout.WriteLine(BuildVersion.Text));
        tree.Add(CommandGroup.Other, version, "fabric version");
        var help = root.Options.OfType<HelpOption>().Single();
        help.Action = new HelpWithExamples((HelpAction)help.Action!, tree);
        return tree;
    }

    /// <summary>The first argument that is neither an option nor an option's value.</summary>
    private static string? CommandNameOf(IReadOnlyList<string> args) =>
        args.Where((a, i) => !a.StartsWith('-') && (i == 0 || !s_optionsWithValue.Contains(args[i - 1]))).FirstOrDefault();

    private static Command CreateQuery<T>(CommonOptions common, string name, string description, string path,
        Func<JsonTypeInfo<T>> json, Action<T, TextOutput> write, Func<T, int>? exitCode = null)
    {
        var command = new Command(name, description);
        command.SetAction((parsed, cancellationToken) =>
            NodeQuery.QueryAndPrintAsync(common, parsed, path, json(), write, exitCode, cancellationToken));
        return command;
    }

    private static string CommandPath(ParseResult parsed)
    {
        var path = new Stack<string>();
        for (var at = parsed.CommandResult; at.Command is not RootCommand; at = (CommandResult)at.Parent!)
            path.Push(at.Command.Name);
        return string.Join(' ', ["fabric", .. path]);
    }
}
