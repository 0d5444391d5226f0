using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>A dual-stack cluster without kube-proxy.</summary>
public sealed class CiliumLab : HelmLab
{
    protected override string PodCidrs => "10.244.0.0/16,fd00:244::/56";

    protected override string ServiceCidrs => "10.96.0.0/16,fd00:96::/112";

    protected override bool HasIpv6Underlay => true;

    protected override string? Missing => base.Missing ?? LabBpf.Missing;

    protected override void StartProxy(ILabNode node)
    {
    }
}

/// <summary>The commands of docs/guides/cilium.md, on two kubelets with a <see cref="CiliumCluster"/>.</summary>
[Collection(KubeletLab.Users)]
[Trait("Feature", "compatibility")]
[Trait("Tier", "all")]
public sealed class CiliumMigrationTests(CiliumLab lab) : IClassFixture<CiliumLab>
{
    private const string Page = "guides/cilium.md";

    /// <summary>Only pings of web reach db. The ICMP types make it a TrafficPolicy.</summary>
    private const string Policy = """
        apiVersion: cilium.io/v2
        kind: CiliumNetworkPolicy
        metadata: {name: db, namespace: default}
        spec:
          endpointSelector: {matchLabels: {app: db}}
          ingress:
            - fromEndpoints: [{matchLabels: {app: web}}]
              icmps: [{fields: [{type: 8}, {type: 128, family: IPv6}]}]
        """;

    private static readonly string[] s_workloads = ["web", "db", "other"];

    private Manual _manual = null!;

    [SkippableFact]
    public Task A_cluster_moves_to_Fabric_with_its_pod_CIDR_and_policies_and_back() => lab.TestAsync(async () =>
    {
        _manual = new Manual(lab.Cluster);
        lab.WaitForNodeObjects();
        LabKubeadm.DescribeControllerManager(lab.Cluster, "10.244.0.0/16,fd00:244::/56");
        var cilium = new CiliumCluster(lab, _manual);
        cilium.Install();
        lab.Cluster.Apply(Policy);
        var before = await lab.PodsAsync(s_workloads);
        _manual.Shell($$"""
            echo 'image: {repository: registry.example/fabric, tag: 0.2.0}' >values.yaml
            echo 'options: {datapath-type: {{LabDatapath.Default.Type}} }' >>values.yaml
            """);
        MustNameWhatMustChange();

        _manual.Run(Page, "Prepare");
        _manual.Run(Page, "Install Fabric");
        MustWaitFor("Cilium's agent has the pod kube-system/cilium-");
        _manual.Run(Page, "Switch", afterCommand: command =>
        {
            if (!command.Contains("k8s-app=cilium", StringComparison.Ordinal))
                return;
            cilium.StopAgents();
            MustWaitFor("3 pods are still attached to Cilium");
        });
        await MustWorkWithPoliciesAsync(before);
        using (LabCoreDns.Start(lab.Cluster, lab.Underlay, KubeletLab.ServerAddress))
            _manual.Run(Page, "Finish");

        _manual.Run(Page, "Go back", edit: command => $"CILIUM_VERSION=1.17.5; {command}");
        Assert.All(lab.Nodes, node => Assert.DoesNotContain("fabric-gw", node.Namespace.Ip("link"), StringComparison.Ordinal));
        cilium.StartAgents();
        await lab.PodsAsync(s_workloads);
        Assert.All(lab.Nodes, node => Assert.Equal(s_workloads.Length, node.Namespace.Ip("link").Split(": lxc").Length - 1));
    });

    private void MustNameWhatMustChange()
    {
        var report = _manual.Shell("! kubectl fabric check -f values.yaml");
        string[] findings =
        [
            "renames every other CNI configuration", "Cilium replaces kube-proxy", "pod CIDR 10.0.0.0/24 is outside cluster-cidr",
            "may leave the taint", "that are not converted: default/db", "3 BPF maps", "20 iptables chains", "(legacy)", "/links/cil_from_netdev",
        ];
        Assert.All(findings, finding => Assert.Contains(finding, report, StringComparison.Ordinal));
    }

    /// <summary>Every node waits for this reason, and has lost nothing of Cilium.</summary>
    private void MustWaitFor(string reason)
    {
        const string Logs = "kubectl logs -n fabric-system -l app.kubernetes.io/name=fabric-node -c remove-cilium --tail=1";
        LabWait.Until(() => _manual.Shell(Logs).Split(reason).Length > lab.Nodes.Count, $"all nodes wait, because {reason}", TimeSpan.FromMinutes(2));
        foreach (var kubelet in lab.Kubelets)
            kubelet.Shell("ip link show cilium_host; ls /etc/cni/net.d/05-cilium.conflist /sys/fs/bpf/cilium/devices; ! ls /etc/cni/net.d/*fabric*");
    }

    private async Task MustWorkWithPoliciesAsync(IReadOnlyList<LabSandbox> before)
    {
        var pods = await lab.PodsAsync(s_workloads);
        Assert.Empty(pods.Select(pod => pod.Name).Intersect(before.Select(pod => pod.Name)));
        var (web, other, db) = (pods[0], pods[2], pods[s_workloads.Length + 1]);
        Assert.Matches(@"^10\.0\.\S+ fd00:10::\S+$", string.Join(' ', db.Addresses));
        foreach (var address in db.Addresses)
        {
            LabWait.Until(() => web.Network!.Pings(address), $"web reaches db at {address}", TimeSpan.FromMinutes(1));
            Assert.False(other.Network!.Pings(address));
        }
        // The replies take the host's routes, which were Cilium's.
        web.Network!.MustPing(KubeletLab.ServerAddress);
        web.Network!.MustPing($"{((LabNode)lab.Nodes[1]).AddressV6}");
    }
}
