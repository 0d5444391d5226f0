using System.Collections.Concurrent;
using System.Diagnostics;
using Fabric.CommandLine.Output;

namespace Fabric.CommandLine;

/// <summary>Chooses the agent pod in which <c>kubectl fabric</c> runs a command.</summary>
/// <remarks>The pod of a dead node stays Running, and also stays Ready for almost a minute. So the first pod that responds is used.</remarks>
public sealed class AgentPods(Kubectl kubectl)
{
    public const string Namespace = "fabric-system";

    public const string Selector = "app.kubernetes.io/name=fabric-node";

    private const string Columns = """{range .items[*]}{.metadata.name} {.spec.nodeName} {.status.conditions[?(@.type=="Ready")].status} """
        + """{.spec.volumes[*].projected.sources[*].serviceAccountToken.audience}{"\n"}{end}""";

    /// <summary>The audience of the token with which an agent proves its node to the history server.</summary>
    private const string HistoryAudience = "fabric-history";

    private const int MaxProbes = 8;

    /// <summary>The delay before the next pod is also probed. A slow pod may still respond first.</summary>
    private static readonly TimeSpan NextProbeAfter = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<string, bool> _marksSuccess = [];

    /// <summary>The node of the pod that <see cref="ChooseAsync"/> has returned; null unless a history server checks what its agent reads.</summary>
    public string? ArchiveReader { get; private set; }

    /// <summary>The notice that names the chosen node, if the user did not specify one.</summary>
    public static string ChosenNodeNotice(string node) => $"fabric: querying node {node}; choose another with kubectl fabric --node NAME";

    /// <summary>The arguments of kubectl that run a command of <c>fabric</c> in an agent's pod, with standard input.</summary>
    public static string[] ExecArguments(string pod, string command) => ["exec", "-n", Namespace, "-i", pod, "-c", "fabric-node", "--", "fabric", command];

    /// <summary>Whether the API server says that the user may not exec. If it does not answer, the next call of kubectl reports that.</summary>
    public async Task<bool> IsExecForbiddenAsync()
    {
        // A credential plugin may need the terminal for a login.
        using var check = kubectl.Start(["auth", "can-i", "create", "pods", "--subresource=exec", "-n", Namespace], captureStdout: true);
        var answer = await check.StandardOutput.ReadToEndAsync();
        await check.WaitForExitAsync();
        return answer.StartsWith("no", StringComparison.Ordinal);
    }

    /// <param name="node">Null for any node.</param>
    /// <param name="isQuiet">Whether it does not matter to the user which node is chosen.</param>
    /// <returns>The pod's name; null if kubectl failed and printed the reason.</returns>
    /// <exception cref="CommandException">No agent is running on the node, or no agent responds.</exception>
    public async Task<string?> ChooseAsync(string? node, bool isQuiet = false)
    {
        using var get = kubectl.Start(
        [
            "get", "pods", "-n", Namespace, "-l", Selector, "--field-selector", $"status.phase=Running{(node is null ? "" : $",spec.nodeName={node}")}",
            "-o", $"jsonpath={Columns}",
        ], captureStdout: true);
        var lines = (await get.StandardOutput.ReadToEndAsync()).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        await get.WaitForExitAsync();
        if (get.ExitCode != 0)
            return null;
        Pod[] pods =
        [
            .. lines.Select(l => l.Split(' ')).Where(f => f.Length > 1)
                .Select(f => new Pod(f[0], f[1], f is [_, _, "True", ..], f[2..].Contains(HistoryAudience)))
                .OrderByDescending(p => p.IsReady).ThenBy(p => p.Node, StringComparer.Ordinal),
        ];
        if (pods.Length == 0)
        {
            throw new CommandException(ExitCode.Unreachable, node is null
                ? $"no agent runs in namespace {Namespace}: kubectl get pods -n {Namespace}"
                : $"no agent runs on node {node}: kubectl get pods -n {Namespace} -o wide");
        }
        if (node is not null || pods.Length == 1)
        {
            if (!pods[0].IsReady && !isQuiet)
                ProgressLine.WriteMessage($"fabric: the agent of {pods[0].Node} is not ready; if the node is down, kubectl gives up after 30 s");
            ArchiveReader = pods[0].HasHistoryToken ? pods[0].Node : null;
            return pods[0].Name;
        }
        var chosen = await FindResponsivePodAsync(new Queue<Pod>(pods.Take(MaxProbes)));
        if (!isQuiet)
            ProgressLine.WriteMessage(ChosenNodeNotice(chosen.Node));
        ArchiveReader = chosen.HasHistoryToken ? chosen.Node : null;
        return chosen.Name;
    }

    /// <summary>Whether the pod's <c>fabric</c> knows <see cref="KubectlExec.MarkSuccessOption"/>. That of the last release does not.</summary>
    /// <exception cref="CommandException">The pod does not respond.</exception>
    public async Task<bool> MarksSuccessAsync(string pod)
    {
        if (_marksSuccess.TryGetValue(pod, out var isKnown))
            return isKnown;
        using var probe = StartProbe(pod);
        return await ReadErrorAsync(pod, probe) is { } fault
            ? throw new CommandException(ExitCode.Unreachable, $"kubectl exec into pod {pod} failed: {fault}".Split('\n'))
            : _marksSuccess[pod];
    }

    private Process StartProbe(string pod) => kubectl.Start(
        ["exec", "-n", Namespace, pod, "-c", "fabric-node", "--", "fabric", .. KubectlExec.ProbeArguments], captureStdout: true, captureStderr: true);

    private async Task<string?> ReadErrorAsync(string pod, Process probe)
    {
        var (output, error) = (probe.StandardOutput.ReadToEndAsync(), probe.StandardError.ReadToEndAsync());
        await Task.WhenAll(output, error, probe.WaitForExitAsync());
        if (probe.ExitCode is not (ExitCode.Ok or ExitCode.MarkedOk))
            return (await error).Trim();
        if (probe.ExitCode == ExitCode.Ok && (await output).Length == 0)
            return KubectlExec.BrokenStream().Message;
        _marksSuccess[pod] = probe.ExitCode == ExitCode.MarkedOk;
        return null;
    }

    private async Task<Pod> FindResponsivePodAsync(Queue<Pod> untried)
    {
        var (processes, running, faults) = (new List<Process>(), new Dictionary<Task<string?>, Pod>(), new List<string>());
        try
        {
            while (untried.Count + running.Count > 0)
            {
                if (untried.TryDequeue(out var next))
                {
                    processes.Add(StartProbe(next.Name));
                    running[ReadErrorAsync(next.Name, processes[^1])] = next;
                }
                await Task.WhenAny([.. running.Keys, Task.Delay(untried.Count > 0 ? NextProbeAfter : Timeout.InfiniteTimeSpan)]);
                foreach (var (probe, pod) in running.Where(r => r.Key.IsCompleted).ToArray())
                {
                    if (await probe is not { } fault)
                        return pod;
                    running.Remove(probe);
                    faults.Add($"{pod.Node}: {fault}");
                }
            }
            throw new CommandException(ExitCode.Unreachable, ["no agent responds; choose a node with kubectl fabric --node NAME", .. faults]);
        }
        finally
        {
            processes.ForEach(p => p.Kill(entireProcessTree: true));
            await Task.WhenAll(running.Keys);
            processes.ForEach(p => p.Dispose());
        }
    }

    private sealed record Pod(string Name, string Node, bool IsReady, bool HasHistoryToken);
}
