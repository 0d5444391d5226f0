using Fabric.CommandLine;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Inspects each node from a pod on its host network. That works before the installation, and while an agent can't start.</summary>
internal sealed class NodeChecks(CheckRun run, AgentChecks agents, SizingChecks sizing)
{
    public async Task<List<CheckResult>> RunAsync(ClusterNode[] nodes)
    {
        await using var objects = TemporaryObjects.Privileged(run.Kubectl, run.Installation, run.Interrupted);
        var pods = await objects.StartAsync([], [.. nodes.Select(node => ("host", PodSpecs.HostNetwork(run.Installation, node.Name)))], run.PodTimeout);
        var reports = await Task.WhenAll(nodes.Select((node, i) => InspectAsync(node, pods[i], nodes)));
        List<CheckResult> results =
            [.. nodes.SelectMany((node, i) => reports[i].Results.Concat(sizing.CheckNeighborTables(reports[i]))
                .Select(result => result with { Node = node.Name }))];
        results.AddRange(await new ControlPathChecks(run).RunAsync(
            [.. nodes.Zip(pods, (node, pod) => new ControlHost(node.Name, pod, agents.AddressOf(node.Name))).Where(host => host.Pod.Fault is null)]));
        // The underlay check needs the tunnel ports. Skip it where an agent, or the plugin that is being migrated from, already uses them.
        if (run.Installation.Options.Any(o => o is { Key: "flannel-peers" or "k-vswitch-peers" } && o.Value.Equals("on", StringComparison.OrdinalIgnoreCase)))
            return results;
        var withoutAgent = nodes.Index().Where(n => n.Item.AgentPod is null && reports[n.Index].Underlay is not null);
        return [.. results,
            .. await new UnderlayChecks(run).RunAsync([.. withoutAgent.Select(n => new UnderlayHost(n.Item.Name, pods[n.Index], reports[n.Index].Underlay!))])];
    }

    /// <summary>The result for a <c>fabric-node</c> that has printed no report.</summary>
    public static CheckResult CommandFailure(string check, int exitCode, string error)
    {
        var reason = string.Join("; ", error.Split('\n').Where(line => !line.StartsWith("command terminated", StringComparison.Ordinal)))
            .Replace("fabric-node: ", "", StringComparison.Ordinal)
            .Replace(" in /dev/stdin", "", StringComparison.Ordinal)
            .Replace("/dev/stdin: ", "", StringComparison.Ordinal);
        if (reason.Length == 0)
            reason = $"fabric-node exited with code {exitCode} and printed nothing";
        return CheckResult.Fail(exitCode == ExitCode.Usage ? "options" : check, reason, null);
    }

    private async Task<NodeReport> InspectAsync(ClusterNode node, TemporaryPod pod, ClusterNode[] group)
    {
        if (pod.Fault is not null)
            return new([CheckResult.Fail("host-pods", $"the pod that inspects the node does not run: {pod.Fault}", node.DescribeCommand)], null);
        string[] command =
        [
            "fabric-node", "check", "--config", "/dev/stdin", "--host", PodSpecs.HostRoot, .. node.Addresses.Select(a => $"--node-address={a}"),
            .. group.Where(other => other != node).SelectMany(other => other.Addresses).Select(a => $"--peer-address={a}"),
            .. run.Installation.HasOvsPods && node.AgentPod is null ? ["--installs-ovs"] : Array.Empty<string>(),
        ];
        var (report, exitCode, error) = await run.Kubectl.ExecJsonAsync(
            pod.ExecArgs(command), CheckJson.Default.NodeReport, run.Interrupted, run.Installation.ConfigurationFor(node.Name));
        return report ?? new NodeReport([CommandFailure("host-pods", exitCode, error)], null);
    }
}
