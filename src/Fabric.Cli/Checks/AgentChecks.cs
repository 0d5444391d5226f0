using System.Collections.Concurrent;
using System.Net;
using Fabric.CommandLine;
using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>
/// Checks the health that each agent reports in its NodeNetwork object. Agents are also queried directly, because that object is stale if the agent can't reach
/// the API server.
/// </summary>
internal sealed class AgentChecks(Kubectl kubectl, KubectlReader api)
{
    private const string Name = "agents";

    private const int MaxParallel = 20;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(60), s_pollInterval = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<string, StatusResult> _statuses = [];
    private readonly HashSet<string> _ready = [];

    public bool IsReady(string node) => _ready.Contains(node);

    /// <summary>The remoting address of a node's agent; null if remoting is off or the agent has not reported it.</summary>
    public IPEndPoint? AddressOf(string node) =>
        IPEndPoint.TryParse(_statuses.GetValueOrDefault(node)?.Remoting?.Address ?? "", out var address) ? address : null;

    /// <param name="checksOptions">Whether to check the running agents' options. An upgrade may be about to correct them.</param>
    public async Task<List<CheckResult>> RunAsync(IReadOnlyCollection<ClusterNode> allNodes, bool checksOptions, CancellationToken cancellationToken)
    {
        ClusterNode[] nodes = [.. allNodes.Where(node => node is { AgentPod: not null, AgentWaitsFor: null, IsKubeletUnresponsive: false })];
        if (await WaitAsync(nodes, cancellationToken) is not { } reported)
            return nodes.Length == 0 ? [] : [CheckResult.Skip(Name, "the API server does not serve NodeNetworks")];
        var errors = new ConcurrentDictionary<string, string>();
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = MaxParallel, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(nodes, parallel, async (node, token) =>
        {
            // Ignore the exit code: it is also non-zero if the agent answers that its node is not ready.
            var command = node.AgentExecArgs("fabric", "status", "--output", "json");
            var (status, _, error) = await kubectl.ExecJsonAsync(command, AdminJson.Default.StatusResult, token);
            if (status is not null)
                _statuses[node.Name] = status;
            else
                errors[node.Name] = error.Split('\n')[0];
        });
        List<CheckResult> results = [.. nodes.Select(node =>
            Evaluate(node, reported.GetValueOrDefault(node.Name), _statuses.GetValueOrDefault(node.Name), errors.GetValueOrDefault(node.Name)))];
        _ready.UnionWith(results.Where(result => result.Status != CheckStatus.Failed).Select(result => result.Node!));
        results.AddRange(
            from node in allNodes
            where node is { AgentPod: null, IsKubeletUnresponsive: false } && ConditionOf(reported.GetValueOrDefault(node.Name), "Ready")?.Status == "True"
            select CheckResult.Warn(Name, "the node has no agent pod, so its NodeNetwork is out of date",
                $"kubectl describe -n {AgentPods.Namespace} daemonset/fabric-node") with { Node = node.Name });
        results.AddRange(
            from node in allNodes
            where node.AgentWaitsFor is not null
            select CheckResult.Warn(Name, $"the agent waits for the step {node.AgentWaitsFor}",
                $"kubectl logs -n {AgentPods.Namespace} {node.AgentPod} -c {node.AgentWaitsFor}") with { Node = node.Name });
        results.AddRange(
            from node in nodes
            let accepted = ConditionOf(reported.GetValueOrDefault(node.Name), "OptionsAccepted")
            where checksOptions && accepted?.Status == "False"
            select CheckResult.Fail("options", $"{accepted.Message}", null) with { Node = node.Name });
        return [.. results, .. _ready.Order(StringComparer.Ordinal).SelectMany(node => FeatureResults(node, reported[node]!))];
    }

    private static IEnumerable<CheckResult> FeatureResults(string node, NodeNetworkStatus status) =>
        from condition in status.Conditions
        join check in InstalledFeatures.Of<IConditionCheck>() on condition.Type equals check.ConditionType
        select check.Evaluate(node, condition.Status == "True", $"{condition.Message}") with { Node = node };

    private static ObjectCondition? ConditionOf(NodeNetworkStatus? status, string type) => status?.Conditions.FirstOrDefault(c => c.Type == type);

    /// <param name="error">Why there is no <paramref name="status"/>.</param>
    private static CheckResult Evaluate(ClusterNode node, NodeNetworkStatus? reported, StatusResult? status, string? error)
    {
        var (logs, ready) = ($"kubectl logs -n {AgentPods.Namespace} {node.AgentPod}", ConditionOf(reported, "Ready"));
        var result = status switch
        {
            null => CheckResult.Fail(Name, $"the agent does not answer: {error}", logs),
            { Cluster: { Reachable: false } cluster } => CheckResult.Fail(Name,
                $"its requests to {(cluster.Store.StartsWith("kubernetes", StringComparison.Ordinal) ? "the API server" : "the cluster store")} fail"
                + string.Concat(status.Conditions.Take(1).Select(cause => $": {cause}")), $"kubectl fabric --node {node.Name} status"),
            { Readiness.Ready: false } => CheckResult.Fail(Name, $"not ready: {string.Join("; ", status.Readiness.Reasons)}", logs),
            _ when ready?.Status != "True" => CheckResult.Fail(Name, $"its NodeNetwork is not ready: {ready?.Message ?? "no status was reported"}", logs),
            _ when ConditionOf(reported, "AgentsReachable") is { Status: "False" } isolated =>
                CheckResult.Warn(Name, $"{isolated.Message}", "kubectl fabric members"),
            { Remoting.Unreachable: [var peer, ..] unreachable } =>
                CheckResult.Warn(Name, $"{unreachable.Length} other agents don't answer, including the agent on {peer}", "kubectl fabric members"),
            _ when reported!.FailingPeers is [var peer, ..] =>
                CheckResult.Warn(Name, $"{reported.Peers.Failing} of its peers are failing, such as {peer.Node}: {peer.Reason}", "kubectl fabric members"),
            _ => CheckResult.Pass(Name, $"ready, version {status.Version}"),
        };
        return result with { Node = node.Name };
    }

    /// <returns>Null if the CustomResourceDefinition is missing.</returns>
    private async Task<Dictionary<string, NodeNetworkStatus?>?> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            return (await api.ListAsync(NodeNetworkObject.Resource, ObjectQuery.All, 0, null, null, cancellationToken))
                .Items.ToDictionary(o => o.Metadata.Name!, o => o.Status);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            return null;
        }
    }

    private async Task<Dictionary<string, NodeNetworkStatus?>?> WaitAsync(ClusterNode[] nodes, CancellationToken cancellationToken)
    {
        for (var waited = TimeSpan.Zero; ; waited += s_pollInterval)
        {
            if (await ReadAsync(cancellationToken) is not { } statuses)
                return null;
            if (nodes.All(node => ConditionOf(statuses.GetValueOrDefault(node.Name), "Ready")?.Status == "True") || waited >= s_timeout)
                return statuses;
            if (waited == TimeSpan.Zero)
                ProgressLine.WriteMessage($"Waiting up to {s_timeout.TotalSeconds:0} s for agents that are not ready");
            await Task.Delay(s_pollInterval, cancellationToken);
        }
    }
}
