using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>
/// The <c>kubectl fabric</c> plugin. It runs the command in an agent's container through <c>kubectl exec</c>, so it works wherever kubectl does
/// (kubernetes.io, "Extend kubectl with plugins").
/// </summary>
internal static class KubectlPlugin
{
    public const string Name = "kubectl-fabric";

    private const string Namespace = AgentPods.Namespace;

    /// <summary>kubectl's exit code if the reader of its output has had enough, as in <c>kubectl fabric events | head</c>: 128 + SIGPIPE.</summary>
    private const int ReaderEnded = 141;

    /// <summary>Whether this process was started under the plugin's name.</summary>
    public static bool IsInvokedAsPlugin()
    {
        // The runtime resolves symbolic links; the kernel keeps the name that the caller used.
        var name = File.ReadAllText("/proc/self/cmdline").Split('\0')[0];
        return Path.GetFileName(name) == Name;
    }

    /// <param name="serveUi">Serves the web UI; null to delegate to a separate program (<see cref="UiCommand"/>).</param>
    /// <exception cref="CommandException">There is no kubectl, no agent runs on the node, or the stream has broken.</exception>
    public static async Task<int> RunAsync(string[] args, Func<UiRequest, CancellationToken, Task<int>>? serveUi)
    {
        (var kubectl, args) = Kubectl.FromArgs(args);
        args = WithNamespaceLast(args);
        string? node = null;
        // Accept --node only before the command: some commands have an option of the same name.
        if (args is ["--node", var named, ..])
            (node, args) = (named, args[2..]);
        else if (args is [var joined, ..] && joined.StartsWith("--node=", StringComparison.Ordinal))
            (node, args) = (joined["--node=".Length..], args[1..]);
        node = node is null ? null : CommonOptions.WithoutNodeKind(node);
        args = WithNamespaceLast(args);
        var isWebUi = args is [UiCommand.Name, ..];
        if (isWebUi && serveUi is null)
            throw UiCommand.ExecUiProgram();
        // The files that the web UI's --journal names are on this machine.
        if (AsksForHelp(args) || isWebUi && NeedsNoCluster(args))
            return await FabricCommand.InvokeAsync(args, serveUi);
        var tree = FabricCommand.BuildTree(new CommonOptions(), serveUi, kubectl);
        var (pods, parsed) = (new AgentPods(kubectl), tree.Root.Parse(args));
        var call = new PluginCommand(kubectl, node, args, local => FabricCommand.InvokeAsync(local, serveUi))
        {
            NeedsContext = NamespaceOptions.NeedsContext(parsed),
            DependsOnNode = parsed.Errors.Count == 0 && tree.DependsOnNode(parsed),
        };
        if (parsed.CommandResult.Command.Options.OfType<ThroughKubectlOption>().SingleOrDefault() is { } throughKubectl)
        {
            string[] nodeOption = node is null ? [] : ["--node", node];
            return await FabricCommand.InvokeAsync([.. nodeOption, .. await call.ApplyContextDefaultsAsync(), throughKubectl.Name], serveUi, kubectl);
        }
        if (await pods.IsExecForbiddenAsync() && await RunWithoutExecAsync(call) is { } exitCode)
            return exitCode;
        if (await pods.ChooseAsync(node, isQuiet: node is null && !call.DependsOnNode) is not { } pod)
            return ExitCode.Unreachable;
        Func<Task<int>> run = isWebUi ? () => ServeWebUiAsync(call, pod) : () => ExecAsync(call, pods, pod);
        var reader = MayReadArchive(args) ? pods.ArchiveReader : null;
        return await (reader is not null && InstalledFeatures.Of<IAgentGateway>() is [var gateway] ? gateway.RunWithGrantAsync(kubectl, reader, run) : run());
    }

    /// <summary>The web UI runs locally for the browser, and reaches the agent through a relay.</summary>
    private static async Task<int> ServeWebUiAsync(PluginCommand call, string pod)
    {
        await using var relay = new AdminRelay(() =>
            call.Kubectl.Start(AgentPods.ExecArguments(pod, AdminRelay.CommandName), captureStdout: true, hasInput: true));
        return await call.RunLocallyAsync(["--admin-socket", relay.Path, .. call.Arguments]);
    }

    private static async Task<int> ExecAsync(PluginCommand call, AgentPods pods, string pod)
    {
        var (args, input) = await call.PrepareRemoteCallAsync();
        var marksSuccess = await pods.MarksSuccessAsync(pod);
        string[] fabric = marksSuccess ? ["fabric", KubectlExec.MarkSuccessOption] : ["fabric"];
        string[] terminal = input is not null ? ["-i"] : Console.IsInputRedirected || Console.IsOutputRedirected ? [] : ["-it"];
        using var command = call.Kubectl.Start(["exec", "-n", Namespace, .. terminal, pod, "-c", "fabric-node", "--", .. fabric, .. args],
            captureStdout: false, hasInput: input is not null, captureStderr: true);
        await using var errors = Console.OpenStandardError();
        var forwarding = KubectlErrors.ForwardAsync(command.StandardError.BaseStream, errors);
        if (input is not null)
            await Kubectl.WriteStdinAsync(command, input);
        await Task.WhenAll(forwarding, command.WaitForExitAsync());
        var hasStatusArrived = (await forwarding).EndsWith(KubectlExec.RemarkOn(command.ExitCode), StringComparison.Ordinal);
        return command.ExitCode switch
        {
            ExitCode.MarkedOk => ExitCode.Ok,
            ExitCode.Ok when !marksSuccess => ExitCode.Ok,
            ExitCode.Interrupted or ReaderEnded => command.ExitCode,
            _ when hasStatusArrived => command.ExitCode,
            _ => throw KubectlExec.BrokenStream(),
        };
    }

    /// <summary>Moves a leading namespace option behind the command. kubectl accepts it in either position, but this parser does not.</summary>
    private static string[] WithNamespaceLast(string[] args) => args switch
    {
        ["-n" or "--namespace", _, _, ..] => [.. args[2..], .. args[..2]],
        ["-A" or "--all-namespaces", _, ..] => [.. args[1..], args[0]],
        [var first, _, ..] when first is ['-', 'n', _, ..] || first.StartsWith("--namespace=", StringComparison.Ordinal) => [.. args[1..], first],
        _ => args,
    };

    /// <summary>False for the commands that show only the present, unless they are given a time.</summary>
    private static bool MayReadArchive(string[] args) =>
        args is not ["status" or "members" or "actors" or "version" or "flows" or "mesh" or "ports" or "ips", ..]
        || args.Any(a => a.StartsWith("--at", StringComparison.Ordinal));

    private static bool AsksForHelp(string[] args) => args is [] || args.Any(a => a is "--help" or "-h");

    private static bool NeedsNoCluster(string[] args) =>
        args is ["version"] || args.Any(a => a is "--version" || a.StartsWith("--journal", StringComparison.Ordinal));

    /// <returns>The exit code; null to fall back to kubectl exec.</returns>
    private static async Task<int?> RunWithoutExecAsync(PluginCommand call)
    {
        if (NeedsNoCluster(call.Arguments))
            return await call.RunLocallyAsync(await call.ApplyContextDefaultsAsync());
        return InstalledFeatures.Of<IAgentGateway>() is [var gateway] ? await gateway.RunAsync(call) : null;
    }
}
