using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Fabric.Cluster;
using Fabric.CommandLine;
using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Collects a cluster's objects, and each node's support bundle files, through kubectl.</summary>
internal sealed partial class ClusterCollector(Kubectl kubectl, SupportBundle bundle, DateTimeOffset since, CancellationToken cancellationToken)
{
    /// <summary>One pod on each line, beginning with its namespace and name. Whole Pod objects may have secrets in their environment.</summary>
    public const string PodsFile = "pods.txt";

    /// <summary>Begins the names of the files with the objects of Fabric's namespace.</summary>
    public const string OwnObjectsPrefix = "fabric-";

    private static readonly string[] s_clusterKinds =
    [
        "nodes", "namespaces", "services", "endpointslices", "servicecidrs", "network-attachment-definitions", "nodenetworks.fabric.cni.dev",
        "networks.fabric.cni.dev", .. InstalledFeatures.Of<IClusterObjects>().SelectMany(feature => feature.Resources),
    ];

    private static readonly string[] s_fabricKinds = ["daemonsets", "pods", "configmaps", "events"];

    private static readonly JsonSerializerOptions s_indented =
        new() { WriteIndented = true, Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly ParallelOptions _parallel = new() { MaxDegreeOfParallelism = 8, CancellationToken = cancellationToken };

    /// <param name="nodeNames">The nodes to collect from; empty for all.</param>
    /// <returns>Whether the files of every node were collected. A node without an agent pod counts only if it was named.</returns>
    public async Task<bool> CollectAsync(string[] nodeNames)
    {
        var api = new KubectlReader(kubectl);
        var installation = await Installation.ReadAsync(kubectl, cancellationToken);
        if (!installation.IsInstalled)
            throw new CommandException(ExitCode.Unreachable,
                $"the cluster has no DaemonSet {AgentPods.Namespace}/fabric-node: choose another --context, or use --local on a node");
        var selected = await ClusterNode.ListAsync(api, nodeNames, cancellationToken);
        foreach (var node in selected.Where(node => node.AgentPod is null))
            bundle.ReportMissing(node.Name, $"it has no agent pod: run fabric {SupportBundleCommand.Name} --local on that node");
        ClusterNode[] nodes = [.. selected.Where(node => node.AgentPod is not null)];
        ProgressLine.WriteMessage("Collecting objects and logs");
        await CollectObjectsAsync();
        var pods = await api.ListAsync(ControlPlanePod.Resource, new ObjectQuery(AgentPods.Namespace), 0, null, null, cancellationToken);
        var logs = from pod in pods.Items
                   where nodes.Any(node => node.Name == pod.Spec?.NodeName)
                   from container in (pod.Spec!.Containers ?? []).Concat(pod.Spec.InitContainers ?? [])
                   select (Node: pod.Spec!.NodeName!, Pod: pod.Metadata.Name!, Container: container.Name!);
        await Parallel.ForEachAsync(logs, _parallel, async (log, _) => await CollectLogsAsync(log.Node, log.Pod, log.Container));
        var (done, complete) = (0, 0);
        await Parallel.ForEachAsync(nodes, _parallel, async (node, _) =>
        {
            if (await CollectNodeAsync(node, installation))
                Interlocked.Increment(ref complete);
            ProgressLine.WriteMessage($"Collected {node.Name} ({Interlocked.Increment(ref done)} of {nodes.Length})");
        });
        return complete == (nodeNames.Length > 0 ? selected.Length : nodes.Length);
    }

    private async Task CollectObjectsAsync()
    {
        await TryAsync(PodsFile, () => kubectl.SaveAsync(["get", "pods", "-A", "-o", "wide"], Path.Combine(bundle.ClusterFolder, PodsFile), cancellationToken));
        await TryAsync("version", () => kubectl.SaveAsync(["get", "--raw", "/version"], Path.Combine(bundle.ClusterFolder, "version.json"), cancellationToken));
        var kinds = s_clusterKinds.Select(kind => (Kind: kind, Scope: "-A", File: kind))
            .Concat(s_fabricKinds.Select(kind => (Kind: kind, Scope: $"--namespace={AgentPods.Namespace}", File: OwnObjectsPrefix + kind)));
        await Parallel.ForEachAsync(kinds, _parallel, async (objects, _) =>
        {
            var (exitCode, json, error) = await kubectl.TryRunAsync(["get", objects.Kind, objects.Scope, "-o", "json"], cancellationToken);
            if (exitCode == 0)
                await File.WriteAllTextAsync(Path.Combine(bundle.ClusterFolder, $"{objects.File}.json"), WithoutSecrets(json), cancellationToken);
            else if (!error.Contains("doesn't have a resource type", StringComparison.Ordinal))
                bundle.ReportMissing(objects.Kind, error);
        });
    }

    /// <summary>Removes secrets: k3s publishes its arguments and environment in annotations, and an etcd store's URI may have a password.</summary>
    internal static string WithoutSecrets(string json)
    {
        var list = JsonNode.Parse(json)!;
        foreach (var annotations in list["items"]!.AsArray().Select(item => item!["metadata"]!["annotations"]).OfType<JsonObject>())
        {
            foreach (var key in annotations.Select(a => a.Key).Where(key => PrivateAnnotation().IsMatch(key)).ToList())
                annotations.Remove(key);
        }
        HidePasswords(list);
        return list.ToJsonString(s_indented);
    }

    private static void HidePasswords(JsonNode? node)
    {
        if (node is JsonObject members)
            members.Select(member => member.Value).ToList().ForEach(HidePasswords);
        else if (node is JsonArray items)
            items.ToList().ForEach(HidePasswords);
        else if (node is JsonValue value && value.TryGetValue(out string? text) && EtcdUri().IsMatch(text))
            value.ReplaceWith<JsonNode>(EtcdUri().Replace(text, uri => ClusterStoreUri.HidePassword(uri.Value)));
    }

    private async Task CollectLogsAsync(string node, string pod, string container)
    {
        string[] logs = ["logs", "-n", AgentPods.Namespace, pod, "-c", container, $"--since-time={since.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss'Z'}"];
        var file = Path.Combine(bundle.FolderOf(node), container);
        await TryAsync($"{node}: the log of {container}", () => kubectl.SaveAsync(logs, $"{file}.log", cancellationToken));
        // Only a restarted container has a previous log.
        if (await kubectl.TryRunAsync([.. logs, "--previous"], cancellationToken) is (0, var previous, _))
            await File.WriteAllTextAsync($"{file}.previous.log", previous, cancellationToken);
    }

    private Task<bool> CollectNodeAsync(ClusterNode node, Installation installation) => TryAsync(node.Name, async () =>
    {
        if (node.IsKubeletUnresponsive)
            throw new CommandException(ExitCode.Unreachable, "its kubelet has stopped reporting");
        var archive = Path.Combine(bundle.ScratchFolder, $"{node.Name}.tar.gz");
        // All nodes are redacted together later, so that they get the same pseudonyms.
        string[] collect = ["fabric", SupportBundleCommand.Name, "-", "--local", "--redact=false", $"--since={since:O}"];
        try
        {
            await ExecDownload.RetryAsync(archive, () => kubectl.SaveAsync(node.AgentExecArgs(collect), archive, cancellationToken));
        }
        catch (CommandException)
        {
            // A crash-looping agent has no container to exec into, but its journal matters most, so use a temporary pod.
            await using var objects = TemporaryObjects.Privileged(kubectl, installation, cancellationToken);
            var pod = (await objects.StartAsync([], [("host", PodSpecs.HostNetwork(installation, node.Name))], TimeSpan.FromMinutes(1)))[0];
            if (pod.Fault is not null)
                throw new CommandException(ExitCode.Unreachable, $"neither its agent nor a temporary pod runs: {pod.Fault}");
            const string Host = PodSpecs.HostRoot;
            var inPod = pod.ExecArgs([.. collect, $"--journal={Host}{HistoryOptions.DefaultJournal}",
                $"--admin-socket={Host}/run/fabric/admin.sock",
                $"--ovs-db=unix:{Host}/run/openvswitch/db.sock", $"--ovs-run-dir={Host}/run/openvswitch"]);
            await ExecDownload.RetryAsync(archive, () => kubectl.SaveAsync(inPod, archive, cancellationToken));
        }
        await SupportBundle.ExtractAsync(archive, (_, _) => bundle.FolderOf(node.Name), cancellationToken);
        File.Delete(archive);
        if (Path.Combine(bundle.FolderOf(node.Name), SupportBundle.MissingFile) is var missing && File.Exists(missing))
        {
            foreach (var line in File.ReadLines(missing))
                bundle.ReportMissing(node.Name, line);
        }
    });

    private async Task<bool> TryAsync(string itemName, Func<Task> collect)
    {
        try
        {
            await collect();
            return true;
        }
        catch (Exception e) when (e is CommandException or HistoryException)
        {
            bundle.ReportMissing(itemName, KubectlExec.IsStreamError(e.Message) ? $"{e.Message}; {KubectlExec.Remedy}" : e.Message);
            return false;
        }
    }

    [GeneratedRegex(@"/(last-applied-configuration|node-args|node-env)$")]
    private static partial Regex PrivateAnnotation();

    // To the end of the line, because a password may contain spaces.
    [GeneratedRegex("etcd://.*")]
    private static partial Regex EtcdUri();
}
