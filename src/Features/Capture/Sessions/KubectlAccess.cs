using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.Capture;

/// <summary>Reaches each agent with a <c>kubectl exec</c> of its own, so the API server authorizes and audits every node of a capture.</summary>
internal sealed class KubectlAccess(Kubectl kubectl) : IClusterAccess
{
    private readonly AgentPods _pods = new(kubectl);
    private readonly ConcurrentBag<AdminRelay> _relays = [];

    /// <exception cref="CommandException">The user is no administrator.</exception>
    public static async Task<KubectlAccess> OpenAsync(Kubectl kubectl) => await new AgentPods(kubectl).IsExecForbiddenAsync()
        ? throw new CommandException(ExitCode.Failure,
            $"only administrators may capture packets: it needs the right to create pods/exec in namespace {AgentPods.Namespace}")
        : new KubectlAccess(kubectl);

    public async Task<string> ReadUserAsync(CancellationToken cancellationToken) =>
        await kubectl.TryRunAsync(["auth", "whoami", "-o", "jsonpath={.status.userInfo.username}"], cancellationToken) is (0, [_, ..] name, _)
            ? name.Trim()
            : Environment.UserName;

    /// <remarks>The planner runs in an agent's container, because its many queries would each need a kubectl of their own.</remarks>
    public async IAsyncEnumerable<PlannedCapture> FollowPlansAsync(CaptureQuery query, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var pod = await ChoosePodAsync(null);
        using var planner = Exec(pod, PlannerCommand.Name, captureStderr: true);
        try
        {
            var errors = planner.StandardError.ReadToEndAsync(CancellationToken.None);
            await SendAsync(planner, query, cancellationToken);
            var hasPlanned = false;
            // The help of an earlier release is no JSON, and neither is a line at which the stream broke.
            while (await planner.StandardOutput.ReadLineAsync(cancellationToken) is { } line && KubectlExec.IsCompleteObject(line))
            {
                var message = AgentClient.Deserialize(line, CaptureMessageJson.Default.PlannerMessage);
                yield return message.Planned ?? throw new CommandException(message.ExitCode, $"{message.Error}".Split('\n'));
                hasPlanned = true;
            }
            if (!hasPlanned)
                throw PlannerFailure(pod, await errors.WaitAsync(cancellationToken));
        }
        finally
        {
            planner.Kill();
        }
    }

    public async Task<string> ConnectAsync(NodeName node, CancellationToken cancellationToken)
    {
        var pod = await ChoosePodAsync(node.Value).WaitAsync(cancellationToken);
        var relay = new AdminRelay(() => Exec(pod, AdminRelay.CommandName, captureStderr: false));
        _relays.Add(relay);
        return relay.Path;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var relay in _relays)
            await relay.DisposeAsync();
    }

    private static async Task SendAsync(Process planner, CaptureQuery query, CancellationToken cancellationToken)
    {
        try
        {
            await planner.StandardInput.WriteLineAsync(JsonSerializer.Serialize(query, CaptureMessageJson.Default.CaptureQuery).AsMemory(), cancellationToken);
        }
        catch (IOException)
        {
            // kubectl has already exited, and its standard error says why.
        }
    }

    private static CommandException PlannerFailure(string pod, string errors) => errors.Contains($"'{PlannerCommand.Name}'", StringComparison.Ordinal)
        ? new CommandException(ExitCode.Failure, $"the agent in pod {pod} is of a release that can't capture packets: upgrade Fabric")
        : new CommandException(ExitCode.Unreachable, [$"kubectl exec into pod {pod} failed", .. errors.Split('\n', StringSplitOptions.RemoveEmptyEntries)]);

    private async Task<string> ChoosePodAsync(string? node) =>
        await _pods.ChooseAsync(node, isQuiet: true) ?? throw new CommandException(ExitCode.Unreachable, "kubectl can't list the agents' pods");

    /// <remarks>After Ctrl-C, kubectl must still deliver the last packets and counts. It ends when this process closes its input.</remarks>
    private Process Exec(string pod, string command, bool captureStderr) => kubectl.Start(
        AgentPods.ExecArguments(pod, command), captureStdout: true, hasInput: true, captureStderr, ignoresInterrupt: true);
}
