using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The commands of docs/install/helm.md, with real kubelets.</summary>
[Collection(KubeletLab.Users)]
[Trait("Tier", "all")]
public sealed class HelmTests(HelmLab lab) : IClassFixture<HelmLab>
{
    private const string Page = "install/helm.md";

    private const int Port = 8080;

    private static readonly TimeSpan Long = TimeSpan.FromMinutes(2);

    [SkippableFact]
    public Task No_operation_of_Helm_loses_the_clusters_data_until_it_is_deleted() => lab.TestAsync(async () =>
    {
        var manual = new Manual(lab.Cluster);
        LabKubeadm.DescribeControllerManager(lab.Cluster, KubeletLab.ClusterCidr);
        manual.Run(Page, "Install");
        Assert.Equal("True True", manual.Shell("""kubectl get nodenetworks -o jsonpath='{..conditions[?(@.type=="Ready")].status}'"""));
        var pods = await lab.PodsAsync("web");
        var data = Data();
        using (LabTraffic.Serve(pods[1].Network!, Port, "web"))
        {
            await MustRunAsync("0.2.0");
            Assert.Contains("fabric_ready 1", lab.Underlay.Namespace.Run("curl", "--silent", "--noproxy", "*", $"http://{lab.Nodes[0].Address}:9441/metrics"),
                StringComparison.Ordinal);
            manual.Run(Page, "Upgrade");
            await MustRunAsync("0.3.0");
            manual.Run(Page, "Roll back");
            await MustRunAsync("0.2.0");

            manual.Shell("helm uninstall fabric -n fabric-system --wait");
            await MustReachAsync();
            manual.Shell("kubectl apply --server-side --force-conflicts -f k8s/fabric.yaml");
            await MustRunAsync("dev");
            manual.Run(Page, "Take over an installation from the manifests");
            await MustRunAsync("0.2.0");
            // kubectl has set the same value as Helm.
            manual.Shell("helm upgrade fabric charts/fabric -n fabric-system --reuse-values --set agent.resources.requests.cpu=200m");
            await MustRunAsync("0.2.0");
            MustInstallIntoAReplacedDirectory(lab.Kubelets[1]);
        }

        manual.Shell("kubectl delete daemonset web --cascade=foreground");
        manual.Run(Page, "Uninstall");
        Assert.All(lab.Nodes, node => Assert.DoesNotContain("fabric", node.Namespace.Run("nft", "list", "tables"), StringComparison.Ordinal));
        manual.Run(Page, "Delete the cluster's data");
        Assert.DoesNotContain("fabric", lab.Cluster.Kubectl("get", "namespaces,crds,clusterroles", "-o", "name"), StringComparison.Ordinal);

        async Task MustRunAsync(string tag)
        {
            lab.WaitForAgents();
            Assert.EndsWith($"fabric:{tag}", manual.Shell("kubectl get -n fabric-system daemonset/fabric-node -o jsonpath={.spec.template.spec.containers[0].image}"),
                StringComparison.Ordinal);
            await MustReachAsync();
            Assert.Equal(data, Data());
        }

        Task MustReachAsync() => LabWait.UntilAsync(
            async () => await LabTraffic.AskAsync(pods[0].Network!, $"{pods[1].Addresses[0]}", Port) is not null, "the pods reach each other", Long);
    });

    private void MustInstallIntoAReplacedDirectory(LabKubelet node)
    {
        node.Shell("mv /opt/cni/bin /opt/cni/old; mkdir /opt/cni/bin");
        var loopback = $"{node.Host.Folder}/opt/cni/bin/loopback";
        LabWait.Until(() => File.Exists(loopback), "the agent installs its plugins in the new directory", Long);
        Assert.Equal(File.ReadAllBytes($"{node.Host.Folder}/opt/cni/bin/fabric-cni"), File.ReadAllBytes(loopback));
        lab.WaitForAgents();
    }

    /// <summary>The certificate authority, and the identity of the journals' definition.</summary>
    private string Data()
    {
        var authority = lab.Cluster.Kubectl("get", "secret/fabric-remoting", "--namespace=fabric-system", "-o", "jsonpath={.data}");
        Assert.NotEmpty(authority);
        return authority + lab.Cluster.Kubectl("get", "crd/journals.fabric.cni.dev", "-o", "jsonpath={.metadata.uid}");
    }
}
