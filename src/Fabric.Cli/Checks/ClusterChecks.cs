using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>The checks that need only the cluster's objects.</summary>
internal sealed class ClusterChecks(Kubectl kubectl, KubectlReader api)
{
    /// <summary>The placeholder for an option whose automatic detection failed.</summary>
    public const string Undetected = "?";

    /// <returns>The installation with its detected options, and the results.</returns>
    public async Task<(Installation, List<CheckResult>)> RunAsync(
        Installation installation, ImmutableArray<ClusterNode> nodes, CancellationToken cancellationToken)
    {
        var versions = VersionChecks.RunAsync(api, nodes, usesHelm: installation.UsesHelm, cancellationToken);
        var detecting = new ClusterCidrDetector(api).DetectAsync(cancellationToken);
        var listing = kubectl.ReadAsync(["get", "daemonsets,customresourcedefinitions", "-A", "-o", "name"], cancellationToken);
        await Task.WhenAll(versions, detecting, listing);
        var (results, detected) = (await versions, await detecting);
        foreach (var name in ClusterCidrDetector.Options)
        {
            var (configured, found) = (installation.Options.GetValueOrDefault(name), detected.GetValueOrDefault(name));
            if (string.Equals(configured, ClusterCidrDetector.Auto, StringComparison.OrdinalIgnoreCase))
            {
                installation = installation with { Options = installation.Options.SetItem(name, found?.Value ?? Undetected) };
                results.Add(found is null ? CheckResult.Fail(name, "the option is auto, but its value can't be detected in this cluster", RemedyFor(name))
                    : CheckResult.Pass(name, $"{found.Value}, from {found.Source}"));
            }
            else if (name == "service-cidr" && configured is not null && found is not null)
            {
                results.Add(Covers(configured, found.Value.Split(',')) ? CheckResult.Pass(name, configured)
                    : CheckResult.Fail(name, $"the option is {configured}, but the cluster's Service CIDR is {found.Value}",
                        $"set options.{name} to auto, or to {found.Value}"));
            }
        }
        if (installation.Options.GetValueOrDefault("pod-cidr-source") == "kubernetes"
            && installation.Options.GetValueOrDefault("cluster-cidr") is { } pods and not Undetected)
            results.AddRange(nodes.Select(node => CheckPodCidrs(node, pods) with { Node = node.Name }));
        results.AddRange(nodes.Where(node => node.IsKubeletUnresponsive).Select(node =>
            CheckResult.Fail("kubelet", "the kubelet has stopped reporting, so the node is not checked",
                "start the node, or delete its Node object") with { Node = node.Name }));
        results.AddRange(installation.OutdatedPods.Select(pods => CheckResult.Warn("outdated-pods",
            $"{pods.Value} pods of the DaemonSet {pods.Key} are not updated yet", "delete them one at a time (docs/install/helm.md#upgrade)")));
        return (installation, [.. results, .. await CheckInstalledObjectsAsync(installation, nodes, await listing, cancellationToken)]);
    }

    private static string RemedyFor(string option) => $"set options.{option} to {ClusterCidrDetector.HintFor(option)}";

    private static CheckResult CheckPodCidrs(ClusterNode node, string clusterCidr) => node.Object.Spec?.PodCIDRs switch
    {
        null or [] => CheckResult.Fail("pod-cidrs", "the Node has no spec.podCIDRs",
            "run kube-controller-manager with --allocate-node-cidrs, or set options.pod-cidr-source=fabric"),
        { } blocks when Covers(clusterCidr, blocks) => CheckResult.Pass("pod-cidrs", $"inside {clusterCidr}"),
        { } blocks =>
            CheckResult.Fail("pod-cidrs", $"{Humanize.List(blocks)} is outside cluster-cidr {clusterCidr}", RemedyFor("cluster-cidr")),
    };

    private static bool Covers(string outer, IEnumerable<string> inner) => inner.All(text => Cidr.TryParse(text, null, out var cidr)
        && outer.Split(',', StringSplitOptions.TrimEntries).Any(o => Cidr.TryParse(o, null, out var wide) && wide.Contains(cidr)));

    /// <summary>Reports the missing CustomResourceDefinitions that every release needs.</summary>
    internal static CheckResult[] CheckDefinitions(IReadOnlyDictionary<string, string> options, IEnumerable<string?> present)
    {
        string[] store = options.GetValueOrDefault("cluster-store", "").StartsWith("kubernetes", StringComparison.Ordinal)
            ? ["journals", "journalsegments", "journalsnapshots"] : [];
        var missing = string.Join(", ", store.Append("nodenetworks").Select(plural => $"{plural}.fabric.cni.dev").Except(present));
        return missing.Length == 0 ? []
            : [CheckResult.Fail("custom-resources", $"CustomResourceDefinitions are missing: {missing}", "run helm upgrade, or apply Fabric's manifest again")];
    }

    private async Task<List<CheckResult>> CheckInstalledObjectsAsync(
        Installation installation, ImmutableArray<ClusterNode> nodes, string listing, CancellationToken cancellationToken)
    {
        var names = listing.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .ToLookup(line => line.StartsWith("daemonset", StringComparison.Ordinal), line => Path.GetFileName(line));
        var cluster = new CheckedCluster(kubectl, installation.Options, installation.ApiServer is not null, [.. nodes.Select(node => node.Object)],
            [.. names[true]], [.. names[false]]);
        List<CheckResult> results = [.. installation.IsInstalled ? CheckDefinitions(installation.Options, cluster.Definitions) : []];
        foreach (var check in InstalledFeatures.Of<IClusterCheck>())
            results.AddRange(await check.RunAsync(cluster, cancellationToken));
        return results;
    }
}
