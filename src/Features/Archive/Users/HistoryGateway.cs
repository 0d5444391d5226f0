using System.Net.Http.Json;
using System.Runtime.InteropServices;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Archive;

/// <summary>
/// Runs <c>kubectl fabric</c> through the history server. For a user with cluster-wide access, the command runs locally on the agents' data. For a
/// namespace-scoped user, it runs on the server, which returns only its output.
/// </summary>
internal sealed class HistoryGateway : IAgentGateway
{
    /// <returns>The exit code; null to fall back to kubectl exec.</returns>
    public async Task<int?> RunAsync(PluginCommand command)
    {
        using var interrupt = new CancellationTokenSource();
        using var proxy = new KubectlProxy();
        // A signal must not leave kubectl running.
        using PosixSignalRegistration onInterrupt = CancelOn(PosixSignal.SIGINT, interrupt), onTerminate = CancelOn(PosixSignal.SIGTERM, interrupt);
        await proxy.StartAsync(command.Kubectl, interrupt.Token);

        if (await IsAllowedAsync(proxy, HistoryApi.AgentReadPermission("get"), interrupt.Token))
            return await RunForClusterAsync(proxy, command, interrupt.Token);
        var candidates = await NamespacesOfAsync(command);
        foreach (var ns in candidates)
        {
            if (await IsAllowedAsync(proxy, HistoryApi.QueryPermission(ns), interrupt.Token))
                return await RunOnServerAsync(proxy, command, ns, interrupt.Token);
        }

        ProgressLine.WriteMessage($"fabric: you are not allowed to query namespace {candidates[0]}. Select yours with -n, or ask an administrator "
            + "for the role fabric-namespace-viewer, which comes with the history server.");
        // Fall back to kubectl exec if the user may list the agent pods. Exec itself is not checked: a role may allow it for single pods only.
        var listAgentPods = new ResourceAccess("list", "", "pods", "", Namespace: AgentPods.Namespace);
        return await IsAllowedAsync(proxy, listAgentPods, interrupt.Token) ? null : ExitCode.Unreachable;
    }

    public async Task<int> RunWithGrantAsync(Kubectl kubectl, string node, Func<Task<int>> run)
    {
        // Without the right, the command still runs. Its answer names the history that is missing.
        if (!await TryGrantAsync(kubectl, node, CancellationToken.None))
            return await run();
        using var stop = new CancellationTokenSource();
        var renewing = RenewGrantAsync(kubectl, node, stop.Token);
        try
        {
            return await run();
        }
        finally
        {
            await stop.CancelAsync();
            await renewing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static async Task<bool> TryGrantAsync(Kubectl kubectl, string node, CancellationToken cancellationToken)
    {
        var patch = ReadGrant.Patch(node, DateTimeOffset.UtcNow);
        string[] arguments = ["patch", "configmap", "-n", AgentPods.Namespace, ReadGrant.ConfigMap, "--type=merge", $"--patch={patch}"];
        return (await kubectl.TryRunAsync(arguments, cancellationToken)).ExitCode == 0;
    }

    private static async Task RenewGrantAsync(Kubectl kubectl, string node, CancellationToken cancellationToken)
    {
        while (true)
        {
            await Task.Delay(ReadGrant.RenewalInterval, cancellationToken);
            await TryGrantAsync(kubectl, node, cancellationToken);
        }
    }

    private static PosixSignalRegistration CancelOn(PosixSignal signal, CancellationTokenSource source) => PosixSignalRegistration.Create(signal, context =>
    {
        // A second signal ends the process at once.
        context.Cancel = !source.IsCancellationRequested;
        source.Cancel();
    });

    /// <summary>
    /// The candidate namespaces: the value of <c>-n</c>, or else kubectl's current namespace followed by those in arguments such as <c>shop/web</c>.
    /// </summary>
    private static async Task<string[]> NamespacesOfAsync(PluginCommand command)
    {
        if (PluginCommand.ParseNamespace(command.Arguments) is { } named)
            return [named];
        var prefixes = command.Arguments.Select(argument => argument.Split('/')).Where(parts => parts is [[not '-', ..], _, ..]).Select(parts => parts[0]);
        return [.. prefixes.Prepend(await command.DefaultNamespaceAsync()).Distinct()];
    }

    private static async Task<bool> IsAllowedAsync(KubectlProxy proxy, ResourceAccess access, CancellationToken cancellationToken)
    {
        var json = HistoryApiJson.Default.AccessReviewObject;
        using var api = new AgentClient(proxy.AddressOf(AccessReviewObject.SelfPath));
        using var review = JsonContent.Create(new AccessReviewObject(new ObjectMeta(), new AccessReviewSpec(access)), json);
        return (await api.PostAsync("", json, cancellationToken, body: review)).Answer.Status is { Allowed: true };
    }

    private static async Task RequireServerAsync(KubectlProxy proxy, CancellationToken cancellationToken)
    {
        try
        {
            using var api = new AgentClient(proxy.AddressOf(HistoryApi.Root));
            await api.GetBytesAsync("", cancellationToken);
        }
        catch (CommandException e)
        {
            throw new CommandException(ExitCode.Unreachable, "the history server, which runs your queries, is down or can't be reached by the API server. "
                + $"Try again, or tell the cluster's administrators: {e.Message}", e);
        }
    }

    private static async Task<int> RunForClusterAsync(KubectlProxy proxy, PluginCommand command, CancellationToken cancellationToken)
    {
        await RequireServerAsync(proxy, cancellationToken);
        // Pick one node for all of the command's requests, because each server replica would choose a different agent.
        using var anyAgent = new AgentClient(proxy.AddressOf(HistoryApi.AgentPath(HistoryApi.AnyAgent)));
        var node = command.Node is { } named
            ? CommonOptions.ParseNode(named)
            : (await anyAgent.GetAsync(AdminPaths.Status, AdminJson.Default.StatusResult, cancellationToken)).Answer.Node;
        if (command is { Node: null, DependsOnNode: true })
            ProgressLine.WriteMessage(AgentPods.ChosenNodeNotice(node.Value));
        return await command.RunLocallyAsync(
            ["--admin-socket", proxy.AddressOf(HistoryApi.AgentPath(node.Value)), .. await command.ApplyContextDefaultsAsync()]);
    }

    private static async Task<int> RunOnServerAsync(KubectlProxy proxy, PluginCommand command, string ns, CancellationToken cancellationToken)
    {
        await RequireServerAsync(proxy, cancellationToken);
        var (arguments, input) = await command.PrepareRemoteCallAsync();
        var request = new CommandRequest(command.Node is { } node ? [.. arguments, "--node", node] : [.. arguments], input);
        var bytes = JsonSerializer.SerializeToUtf8Bytes(request, HistoryApiJson.Default.CommandRequest);
        if (bytes.Length > CommandRequest.MaxBytes)
            throw new CommandException(ExitCode.Usage, CommandRequest.TooLargeMessage);

        using var server = new AgentClient(proxy.AddressOf(HistoryApi.QueryPath(ns)));
        using var body = new ByteArrayContent(bytes);
        await using Stream output = new StdoutStream(), errors = Console.OpenStandardError();
        ProgressLine.Begin();
        try
        {
            await foreach (var line in server.GetLinesAsync("", cancellationToken, body))
            {
                var chunk = AgentClient.Deserialize(line, HistoryApiJson.Default.OutputChunk);
                if (chunk.ExitCode is { } exitCode)
                    return exitCode;
                await output.WriteAsync(chunk.Output, cancellationToken);
                await errors.WriteAsync(chunk.Error, cancellationToken);
            }

            throw new CommandException(ExitCode.Unreachable, "the history server stopped before its answer was complete: try again");
        }
        catch (CommandException e) when (e.ExitCode == ExitCode.Failure)
        {
            // For fabric why, ExitCode.Failure means that the diagnosed connection fails, so a failed request must not exit with it.
            throw new CommandException(ExitCode.Unreachable, e.Message, e);
        }
        finally
        {
            ProgressLine.End();
        }
    }
}
