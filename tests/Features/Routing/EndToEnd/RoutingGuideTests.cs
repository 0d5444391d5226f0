using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The commands of the guides to routing and BGP, with real kubelets, the chart and the images.</summary>
[Collection(KubeletLab.Users)]
[Trait("Feature", "routing")]
[Trait("Tier", "all")]
public sealed class RoutingGuideTests(RoutingGuideLab lab) : IClassFixture<RoutingGuideLab>
{
    private const string Router = "192.0.2.254";

    private static readonly TimeSpan Long = TimeSpan.FromMinutes(2);

    [SkippableFact]
    public Task The_guides_work_as_printed_and_fabric_check_reports_both_features() => lab.TestAsync(() =>
    {
        var (manual, wire) = (new Manual(lab.Cluster), lab.Underlay.Namespace);
        LabKubeadm.DescribeControllerManager(lab.Cluster, KubeletLab.ClusterCidr);
        wire.Ip("address", "add", $"{Router}/24", "dev", LabUnderlay.Device);
        foreach (var node in lab.Nodes.Cast<LabNode>())
            node.Namespace.Ip("address", "add", $"192.0.2.{node.Index}/24", "dev", node.UnderlayDevice);
        using var router = new LabBird(wire, Router, Sessions(""));
        manual.Run("install/helm.md", "Install");

        manual.Run("guides/routing.md", "Change the mode");
        manual.Run("guides/bgp.md", "Advertise LoadBalancer IPs");
        router.AwaitPaths("198.51.100.1/32", lab.Nodes.Select(node => node.Name), Long);
        manual.Run("guides/bgp.md", "Troubleshooting");

        manual.Shell("""
            kubectl create secret generic bgp -n fabric-system --from-literal password=hunter2
            kubectl patch bgppeer router --type merge -p '{"spec": {"passwordSecret": {"name": "bgp"}}}'
            """);
        AwaitOutput(manual, "kubectl get bgppeer router -o yaml", "may not read the Secret fabric-system/bgp");
        router.Configure(Sessions("password \"hunter2\";"));
        manual.Shell("helm upgrade fabric charts/fabric -n fabric-system --reuse-values --set 'bgp.passwordSecrets={bgp}' --set options.services=pods");
        lab.WaitForAgents();
        router.AwaitPaths("198.51.100.1/32", lab.Nodes.Select(node => node.Name), Long);

        // A change of FRR's pods waits for the operator, and the upgrade keeps what the guides have set.
        manual.Shell("helm upgrade fabric charts/fabric -n fabric-system --reuse-values --set bgp.resources.requests.cpu=30m");
        manual.Run("install/helm.md", "Upgrade");
        lab.Kubelets[0].Shell("rm -r /run/fabric");
        AwaitOutput(manual, "kubectl fabric bgp --node node1 2>&1 || true", "Established");
        AwaitOutput(manual, "kubectl get pods -n fabric-system --field-selector spec.nodeName=node1 -o jsonpath={..containerStatuses[*].restartCount}", "1 1");
        router.AwaitPaths("198.51.100.1/32", lab.Nodes.Select(node => node.Name), Long);
        Assert.DoesNotContain("ERROR", manual.Shell("kubectl logs -n fabric-system --all-pods daemonset/fabric-frr"), StringComparison.Ordinal);

        // Direct packets are dropped, so full-size ones meet the tunnel's MTU.
        wire.Run("nft", $"table netdev fabt-cloud {{ chain c {{ type filter hook ingress device {LabUnderlay.PortOf(1)} priority 0; ip saddr 10.244.0.0/16 drop; }}; }}");
        AwaitOutput(manual, "kubectl get nodenetwork node1 -o yaml", "reason: ProbesFail");
        AwaitOutput(manual, "kubectl get nodenetworks -o jsonpath={..reason} | grep -o Established | wc -l", $"{lab.Nodes.Count}");
        var report = manual.Shell("fabric check");
        Assert.All((string[])["direct-routing +warning", "bgp +passed", "full-mtu +passed", "fragments +passed", "2 pods of the DaemonSet fabric-frr"],
            line => Assert.Matches(line, report));

        manual.Shell("kubectl delete deployment shop --cascade=foreground; kubectl wait namespace -l fabric.cni.dev/check --for=delete --timeout=2m");
        manual.Run("install/helm.md", "Uninstall");
        Assert.All(lab.Kubelets, node => Assert.False(Directory.Exists($"{node.Host.Folder}/run/fabric"), "FRR's directory is gone"));
        return Task.CompletedTask;

        string Sessions(string settings) => string.Concat(lab.Nodes.Cast<LabNode>().Select(node =>
            LabBird.Session(node.Name, $"local as 64512; neighbor 192.0.2.{node.Index} as 65001; {settings}", "ipv4")));
    });

    private static void AwaitOutput(Manual manual, string command, string text) =>
        LabWait.Until(() => manual.Shell(command).Contains(text, StringComparison.Ordinal), $"{command} prints {text}", Long);
}
