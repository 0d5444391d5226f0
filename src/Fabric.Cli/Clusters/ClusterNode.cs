using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>A Linux node of the cluster.</summary>
/// <param name="AgentPod">The name of its agent's pod; null if it has none.</param>
internal sealed record ClusterNode(NodeObject Object, string? AgentPod)
{
    /// <summary>The running init container for which its agent waits; null if there is none.</summary>
    public string? AgentWaitsFor { get; private init; }

    public string Name => Object.Metadata.Name!;

    public ImmutableArray<IpAddress> Addresses => (Object with
    {
        Status = new NodeStatus([.. (Object.Status?.Addresses ?? []).Where(a => a.Type == "InternalIP")]),
    }).IpAddresses();

    /// <summary>Whether the kubelet has stopped posting status. A node without a network plugin is NotReady too, but its kubelet still reports.</summary>
    public bool IsKubeletUnresponsive => !(Object.Status?.Conditions ?? []).Any(c => c is { Type: "Ready", Status: not "Unknown" });

    /// <summary>The command that shows why pods don't start on the node.</summary>
    public string DescribeCommand => $"kubectl describe node {Name}";

    /// <param name="names">The nodes to list; empty for all.</param>
    /// <exception cref="CommandException">A name does not match any Linux node.</exception>
    public static async Task<ImmutableArray<ClusterNode>> ListAsync(
        IKubernetesReader api, IReadOnlyCollection<string> names, CancellationToken cancellationToken)
    {
        var nodes = api.ListAsync(NodeObject.Resource, new ObjectQuery(LabelSelector: "kubernetes.io/os!=windows"), 0, null, null, cancellationToken);
        var pods = api.ListAsync(PodObject.Resource, new ObjectQuery(AgentPods.Namespace, AgentPods.Selector), 0, null, null, cancellationToken);
        await Task.WhenAll(nodes, pods);
        var agents = (await pods).Items.ToLookup(pod => pod.Spec?.NodeName);
        ImmutableArray<ClusterNode> all =
        [
            .. from node in (await nodes).Items
               let agent = agents[node.Metadata.Name].FirstOrDefault()
               select new ClusterNode(node, agent?.Metadata.Name) { AgentWaitsFor = WaitingStepOf(agent) },
        ];
        if (names.Except(all.Select(node => node.Name)).FirstOrDefault() is { } unknown)
            throw new CommandException(ExitCode.Usage, $"--nodes: the cluster has no Linux node {unknown}; see kubectl get nodes");
        return names.Count == 0 ? all : [.. all.Where(node => names.Contains(node.Name))];
    }

    /// <summary>kubectl's arguments to run a command in the agent's container.</summary>
    public string[] AgentExecArgs(params string[] command) => ["exec", "-n", AgentPods.Namespace, AgentPod!, "-c", "fabric-node", "--", .. command];

    /// <summary>The first init container ends at once. Only the optional ones after it wait for the operator.</summary>
    private static string? WaitingStepOf(PodObject? agent) =>
        (agent?.Status?.InitContainerStatuses ?? []).Skip(1).FirstOrDefault(status => status.State is { Waiting: null, Terminated: null })?.Name;
}
