using Fabric.CommandLine;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Runs the new image's <c>fabric-node dry-run</c> on each node, with the node's files mounted read-only.</summary>
internal sealed class UpgradeChecks(CheckRun run, ConnectionChecks connections)
{
    private const string Replay = "journal-replay";

    public SortedDictionary<string, DryRunReport> Changes { get; } = new(StringComparer.Ordinal);

    public async Task<List<CheckResult>> RunAsync(ClusterNode[] group)
    {
        ClusterNode[] nodes = [.. group.Where(node => node.AgentPod is not null)];
        if (nodes.Length == 0)
            return [];
        await using var objects = TemporaryObjects.Privileged(run.Kubectl, run.Installation, run.Interrupted);
        var pods = await objects.StartAsync([], [.. nodes.Select(node => ("host", PodSpecs.HostNetwork(run.Installation, node.Name)))], run.PodTimeout);
        var results = new List<CheckResult>();
        foreach (var (node, (report, fault)) in nodes.Zip(await Task.WhenAll(nodes.Zip(pods, ReplayAsync))))
        {
            if (report is not null)
                Changes[node.Name] = report;
            results.AddRange((report is null ? [fault!] : ResultsOf(report)).Select(result => result with { Node = node.Name }));
        }
        // Any pod of the new image can evaluate the connections of the whole cluster.
        if (!connections.HasRun && nodes.Zip(pods).FirstOrDefault(host => Changes.ContainsKey(host.First.Name)) is ({ } replayed, var pod))
            results.AddRange(await connections.RunAsync(pod, Changes[replayed.Name].To));
        return results;
    }

    private async Task<(DryRunReport? Report, CheckResult? Fault)> ReplayAsync(ClusterNode node, TemporaryPod pod)
    {
        if (pod.Fault is not null)
            return (null, CheckResult.Fail(Replay, $"the new image does not run: {pod.Fault}", null));
        var command = pod.ExecArgs("fabric-node", "dry-run", "--config", "/dev/stdin", "--host", PodSpecs.HostRoot);
        var (report, exitCode, error) = await run.Kubectl.ExecJsonAsync(
            command, CheckJson.Default.DryRunReport, run.Interrupted, run.Installation.ConfigurationFor(node.Name));
        return (report, report is null ? NodeChecks.CommandFailure(Replay, exitCode, error) : null);
    }

    private static CheckResult[] ResultsOf(DryRunReport report)
    {
        var isSame = report.Added.IsEmpty && report.Removed.IsEmpty;
        var cut = report.Verdicts.Count(verdict => verdict.IsNewlyBlocked);
        var flows = isSame ? $"all {report.Flows} unchanged" : $"{report.Removed.Length} removed and {report.Added.Length} added, for a total of {report.Flows}";
        return
        [
            CheckResult.Pass(Replay, $"{report.To} reads the journal of {report.From}"),
            CheckResult.Pass("flows", report.OmitsServices ? $"{flows}, without those for each Service, which the journal does not know yet" : flows),
            cut > 0 ? CheckResult.Fail("verdicts", $"{cut} of {report.Connections} connections would be cut", "read the changelog before you upgrade")
            : !report.Verdicts.IsEmpty
                ? CheckResult.Warn("verdicts", $"{report.Verdicts.Length} of {report.Connections} connections would be allowed or take another path", null)
            : CheckResult.Pass("verdicts", isSame ? "unchanged" : $"all {report.Connections} unchanged"),
        ];
    }
}
