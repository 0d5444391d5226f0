using Fabric.CommandLine.Checks;
using Fabric.Messages;

namespace Fabric.Compatibility;

/// <summary>Finds the DaemonSets and policies of other network plugins.</summary>
internal sealed class OtherPluginsCheck : IClusterCheck
{
    public const string Name = "other-plugins";

    private static readonly string[] s_daemonSets =
        ["antrea-agent", "aws-node", "calico-node", "canal", "kindnet", "kube-flannel-ds", "kube-flannel", "kube-router", "ovnkube-node", "weave-net"];

    private static readonly string[] s_policyGroups = [".crd.projectcalico.org", ".crd.antrea.io"];

    public async Task<IReadOnlyList<CheckResult>> RunAsync(CheckedCluster cluster, CancellationToken cancellationToken)
    {
        List<CheckResult> results = [.. cluster.DaemonSets.Intersect(s_daemonSets).Select(name =>
            CheckResult.Warn(Name, $"the DaemonSet {name} belongs to another network plugin", "remove it, or follow docs/guides/migration.md"))];
        var policyKinds = cluster.Definitions.Where(name => name.Contains("networkpolicies.", StringComparison.Ordinal) && s_policyGroups.Any(name.EndsWith));
        foreach (var kind in policyKinds)
        {
            if ((await cluster.Kubectl.ReadAsync(["get", kind, "-A", "-o", "name"], cancellationToken)).Count('\n') is > 0 and var count)
                results.Add(CheckResult.Warn(Name, $"Fabric does not enforce the {count} {kind}", "rewrite them as NetworkPolicies or ClusterNetworkPolicies"));
        }
        results.AddRange(new CiliumChecks(cluster, await CiliumInstallation.ReadAsync(cluster, cancellationToken)).Run());
        return results.Exists(result => result.Check == Name) ? results
            : [CheckResult.Pass(Name, "no known DaemonSet or policy of another plugin"), .. results];
    }
}
