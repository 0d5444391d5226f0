using Fabric.CommandLine.Checks;
using Fabric.Messages;

namespace Fabric.Compatibility;

/// <summary>Says what must change before a cluster moves from Cilium, and what of Cilium has no counterpart afterwards.</summary>
internal sealed class CiliumChecks(CheckedCluster cluster, CiliumInstallation cilium)
{
    private const string Guide = "docs/guides/cilium.md", Convert = "run kubectl fabric convert cilium, and apply its objects";

    private const int MaxNames = 5;

    public IEnumerable<CheckResult> Run() =>
        [.. cilium.IsRunning ? [CheckRemoval(), CheckServices(), .. CheckPodCidrs()] : Array.Empty<CheckResult>(), .. CheckTaints(), .. CheckObjects()];

    private CheckResult CheckRemoval()
    {
        if (Option("remove-cilium") is "on" or "force")
            return CheckResult.Pass(OtherPluginsCheck.Name, "Fabric's agents wait until Cilium is uninstalled");
        var remedy = $"set options.remove-cilium=on, and follow {Guide}";
        return Setting("cni-exclusive") == "true"
            ? CheckResult.Fail(OtherPluginsCheck.Name, "Cilium is running, and renames every other CNI configuration (cni-exclusive)", remedy)
            : CheckResult.Warn(OtherPluginsCheck.Name, "the DaemonSet cilium belongs to another network plugin", remedy);
    }

    private CheckResult CheckServices()
    {
        const string Name = "cilium-services";
        const string Address = "apiServer.host and apiServer.port to Cilium's k8sServiceHost and k8sServicePort, or as kubectl cluster-info shows them";
        if (Option("services") == "all")
        {
            return cluster.HasApiServerAddress ? CheckResult.Pass(Name, "Fabric replaces kube-proxy")
                : CheckResult.Fail(Name, "after Cilium, nothing serves the API server's ClusterIP until Fabric's agents have started", $"set {Address}");
        }
        // The older values are those of Cilium before 1.16.
        return Setting("kube-proxy-replacement") is "true" or "strict" or "probe" && !cluster.DaemonSets.Contains("kube-proxy")
            ? CheckResult.Fail(Name, "Cilium replaces kube-proxy, so nothing would serve Services to nodes and external clients after it",
                $"set options.services=all, and {Address}")
            : CheckResult.Pass(Name, "Fabric serves Services to pods, and kube-proxy to other clients");
    }

    private IEnumerable<CheckResult> CheckPodCidrs()
    {
        const string Name = "cilium-pod-cidrs";
        if (cilium.PodCidrs.Count == 0)
            yield break;
        Cidr[] configured = [.. CidrsOf("cluster-cidr")];
        Cidr[] spans = [.. cilium.PodCidrs.GroupBy(cidr => cidr.IsV6).OrderBy(family => family.Key).Select(Span)];
        var keep = $"set options.cluster-cidr to a CIDR that contains {string.Join(" and ", spans)}, and not the nodes or Services";
        if (Option("pod-cidr-source") == "kubernetes" && cluster.Nodes.Any(node => node.Spec?.PodCIDRs is null or []))
        {
            yield return CheckResult.Fail(Name, "Cilium's own IPAM holds the pod CIDRs, and Nodes have no spec.podCIDRs",
                $"set options.pod-cidr-source=fabric, and {keep}");
        }
        else if (configured.FirstOrDefault(pods => CidrsOf("service-cidr").Any(pods.Overlaps)) is { PrefixLength: > 0 } wide)
        {
            yield return CheckResult.Fail(Name, $"cluster-cidr {wide} overlaps the Service CIDR, which Cilium accepts and Fabric does not", keep);
        }
        else if (cilium.PodCidrs.FirstOrDefault(cidr => !configured.Any(pods => pods.Contains(cidr))) is { PrefixLength: > 0 } outside)
        {
            yield return CheckResult.Warn(Name, $"Cilium's pod CIDR {outside} is outside cluster-cidr, so pods would move to another range", keep);
        }
        else
        {
            yield return CheckResult.Pass(Name, $"inside {Option("cluster-cidr")}");
        }
    }

    /// <summary>Cilium's operator taints a node while its agent is down, and only the operator removes the taint.</summary>
    private IEnumerable<CheckResult> CheckTaints()
    {
        const string Name = "cilium-taints";
        var key = Setting("agent-not-ready-taint-key") ?? "node.cilium.io/agent-not-ready";
        var remedy = $"set options.startup-taint={key}, so that Fabric's agents remove it";
        if (cluster.Options.GetValueOrDefault("startup-taint") == key)
            return cilium.IsRunning ? [CheckResult.Pass(Name, $"Fabric's agents remove {key}")] : [];
        CheckResult[] tainted =
        [
            .. cluster.Nodes.Where(node => node.HasTaint(key))
                .Select(node => CheckResult.Fail(Name, $"the taint {key} keeps pods off the node", remedy) with { Node = node.Metadata.Name }),
        ];
        return tainted.Length == 0 && Setting("set-cilium-node-taints") == "true"
            ? [CheckResult.Warn(Name, $"Cilium's operator may leave the taint {key} when it is uninstalled", remedy)] : tainted;
    }

    private IEnumerable<CheckResult> CheckObjects()
    {
        const string Name = "cilium-objects";
        var inUse = CiliumInstallation.Conversions.Where(kind => cilium.Objects[kind.Source].Any()).ToList();
        var results = new List<CheckResult>();
        foreach (var (source, targets, isPolicy) in inUse)
        {
            var converted = targets.SelectMany(target => cilium.Objects[target]).ToHashSet();
            var missing = cilium.Objects[source].Where(name => isPolicy ? !converted.Contains(name) : converted.Count == 0).ToList();
            var names = string.Join(", ", missing.Take(MaxNames)) + (missing.Count > MaxNames ? ", …" : "");
            if (missing.Count > 0)
            {
                results.Add(isPolicy
                    ? CheckResult.Warn(OtherPluginsCheck.Name, $"Fabric does not enforce the {missing.Count} {source} that are not converted: {names}", Convert)
                    : CheckResult.Warn(Name, $"Fabric ignores the {source} {names}, and there are no {targets[0]}", Convert));
            }
        }
        return results.Count == 0 && inUse.Count > 0 ? [CheckResult.Pass(Name, "policies, pools, BGP and egress gateways have counterparts")] : results;
    }

    /// <summary>The smallest CIDR that contains all the given ones, which are of one family.</summary>
    private static Cidr Span(IEnumerable<Cidr> cidrs) => cidrs.Aggregate((span, next) =>
    {
        while (!span.Contains(next))
            span = new Cidr(span.Network, span.PrefixLength - 1);
        return span;
    });

    private IEnumerable<Cidr> CidrsOf(string option) =>
        (Option(option) ?? "").Split(',', StringSplitOptions.TrimEntries).Select(Cidr.ParseOrNull).OfType<Cidr>();

    private string? Option(string name) => cluster.Options.GetValueOrDefault(name)?.ToLowerInvariant();

    private string? Setting(string name) => cilium.Settings.GetValueOrDefault(name);
}
