using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The commands of docs/install/talos.md, with real kubelets on hosts that imitate Talos.</summary>
[Collection(KubeletLab.Users)]
[Trait("Tier", "all")]
public sealed class TalosTests(TalosLab lab) : IClassFixture<TalosLab>
{
    private const string Balancer = "10.90.0.100";

    private const int Port = 8080;

    private static readonly TimeSpan Long = TimeSpan.FromMinutes(2);

    [SkippableFact]
    public Task The_values_for_Talos_install_a_working_network_and_remove_it_again() => lab.TestAsync(async () =>
    {
        await using var firstPrism = lab.StartKubePrism(lab.Nodes[0]);
        await using var secondPrism = lab.StartKubePrism(lab.Nodes[1]);
        var manual = new Manual(lab.Cluster);
        LabKubeadm.DescribeControllerManager(lab.Cluster, KubeletLab.ClusterCidr);
        ServiceLab.MakeOutside(lab.Underlay);
        Assert.Contains("violates PodSecurity", manual.Shell("""kubectl run host --image=none --overrides='{"spec":{"hostNetwork":true}}' 2>&1 || true"""),
            StringComparison.Ordinal);

        // Talos has the kernel datapath, which this machine may lack.
        var datapath = LabDatapath.Default.IsKernel ? "" : " --set ovs.userspaceUnderlay=true";
        manual.Run(TalosLab.Page, "Install", edit: command => command.StartsWith("helm ", StringComparison.Ordinal) ? command + datapath : command);

        MustBeImmutable(manual);
        var pods = await lab.PodsAsync("web", "client");
        await MustCarryTrafficAsync(server: pods[0], client: pods[3]);
        Assert.Matches("across-nodes +passed", manual.Shell("fabric check"));

        manual.Shell("kubectl delete service web; kubectl delete daemonset web client --cascade=foreground");
        manual.Run("install/helm.md", "Uninstall");
        Assert.All(lab.Nodes, node => Assert.DoesNotContain("fabric", node.Namespace.Run("nft", "list", "tables"), StringComparison.Ordinal));
        Assert.All(lab.Kubelets, node => Assert.Empty(node.Shell("find /opt/cni/bin /etc/cni/net.d /var/lib -maxdepth 1 -name '*fabric*'").Trim()));
    });

    private void MustBeImmutable(Manual manual)
    {
        const ulong ModuleAndBoot = 1UL << 16 | 1UL << 22;
        var node = lab.Kubelets[0];
        Assert.Contains("Read-only file system", node.Shell("mkdir /etc/openvswitch-test 2>&1 || true"), StringComparison.Ordinal);
        Assert.Equal("containerd containerd-shim-runc-v2 runc", node.Shell("cd /usr/bin; echo *").Trim());
        var capabilities = manual.Shell("kubectl exec -n fabric-system daemonset/fabric-ovs -c ovs-vswitchd -- grep CapBnd /proc/1/status");
        Assert.Equal(0UL, Convert.ToUInt64(capabilities.Split('\t')[1].Trim(), 16) & ModuleAndBoot);
        var found = manual.Shell("kubectl logs -n fabric-system daemonset/fabric-node -c find-runtime");
        Assert.Contains("/etc/cri/containerd.toml", found, StringComparison.Ordinal);
    }

    private async Task MustCarryTrafficAsync(LabSandbox server, LabSandbox client)
    {
        using var web = LabTraffic.Serve(server.Network!, Port, "web");
        using var resolver = LabTraffic.Serve(lab.Nodes[1].Namespace, 53, "dns");
        lab.Cluster.Apply($$$"""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: AddressPool
            metadata: {name: public}
            spec: {addresses: [{{{Balancer}}}]}
            ---
            apiVersion: v1
            kind: Service
            metadata: {name: web, namespace: default}
            spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 80, targetPort: {{{Port}}}}]}
            """);
        // Only the first node's pod has a server.
        await MustAnswerAsync(client.Network!, $"{server.Addresses[0]}", Port);
        await MustAnswerAsync(client.Network!, lab.Cluster.Kubectl("get", "service/web", "-o", "jsonpath={.spec.clusterIP}"), 80);
        await MustAnswerAsync(client.Network!, TalosLab.HostDns, 53);
        await MustAnswerAsync(lab.Underlay.Namespace, Balancer, 80, ServiceLab.Outside);
    }

    private static Task MustAnswerAsync(LabNamespace client, string address, int port, string? source = null) =>
        LabWait.UntilAsync(async () => await LabTraffic.AskAsync(client, address, port, source) is not null, $"{address}:{port} answers", Long);
}
