using System.Globalization;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>A cluster whose nodes can run kube-proxy in a pod.</summary>
public sealed class KubeadmLab : KubeletLab
{
    /// <summary>The name in docs/install/upgrade.md. UpgradeTests covers two different releases.</summary>
    internal const string NextImage = "registry.example/fabric:0.3.0";

    protected override string? Missing => base.Missing ?? LabKubeadm.Missing;

    protected override void StartProxy(ILabNode node)
    {
    }

    protected override void Load(LabContainerd runtime)
    {
        base.Load(runtime);
        LabKubeadm.LoadKubeProxy(runtime);
        runtime.Tag("docker.io/library/fabric:dev", NextImage);
    }
}

/// <summary>The manual's commands to upgrade, replace kube-proxy and uninstall, word for word, with real kubelets and kubeadm's kube-proxy.</summary>
[Collection(KubeletLab.Users)]
[Trait("Tier", "all")]
public sealed class DocumentedOperationTests(KubeadmLab lab) : IClassFixture<KubeadmLab>
{
    private const string ClusterIp = "10.96.0.80";

    private const int Port = 8080, HealthCheckPort = 32000;

    private static readonly TimeSpan Long = TimeSpan.FromMinutes(3);

    [SkippableFact]
    public Task A_cluster_upgrades_switches_from_kube_proxy_rolls_back_switches_again_and_uninstalls() => lab.TestAsync(async () =>
    {
        var guide = new Manual(lab.Cluster);
        ApplyService();
        LabKubeadm.InstallKubeProxy(lab.Cluster, KubeletLab.ClusterCidr);
        guide.Shell("kubectl apply --server-side -f k8s/fabric.yaml");
        lab.WaitForAgents();
        var pods = await lab.PodsAsync("web", "client");
        Assert.DoesNotContain(" warn: ", guide.Shell("kubectl logs -n fabric-system --all-pods --tail=-1 daemonset/fabric-node"), StringComparison.Ordinal);
        Assert.DoesNotContain("upgrade", Status(), StringComparison.Ordinal);
        Assert.DoesNotContain("warning", guide.Shell("fabric check"), StringComparison.Ordinal);
        using (LabTraffic.Serve(pods[0].Network!, Port, "web"))
        using (LabTraffic.Serve(pods[2].Network!, Port, "web"))
        {
            await MustServeAsync(pods[1], byKubeProxy: true);
            foreach (var (heading, image) in new[] { ("Upgrade", KubeadmLab.NextImage), ("Roll back", "fabric:dev"), ("Upgrade", KubeadmLab.NextImage) })
            {
                guide.Run("install/upgrade.md", $"{heading} with the manifests");
                Assert.Equal(image, guide.Shell("kubectl get -n fabric-system daemonset/fabric-node -o jsonpath={.spec.template.spec.containers[0].image}"));
                await MustServeAsync(pods[1], byKubeProxy: true);
            }
            Assert.Contains("the upgrade is final", guide.Run("install/upgrade.md", "Finalize"), StringComparison.Ordinal);
            guide.Run("install/kubernetes.md", "Without kube-proxy");
            guide.Run("guides/services.md", "Delete kube-proxy");
            await MustServeAsync(pods[1], byKubeProxy: false);
            guide.Run("guides/services.md", "Roll back to kube-proxy",
                edit: command => command.StartsWith("helm ", StringComparison.Ordinal) ? "kubectl apply --server-side -f k8s/fabric.yaml" : command);
            guide.Shell("kubectl delete configmap fabric-api-server -n fabric-system");
            await MustServeAsync(pods[1], byKubeProxy: true);
            guide.Run("install/kubernetes.md", "Without kube-proxy");
            guide.Run("guides/services.md", "Delete kube-proxy");
            await MustServeAsync(pods[1], byKubeProxy: false);
        }
        guide.Shell("kubectl delete daemonset web client --cascade=foreground");

        lab.AddNode();
        lab.Cluster.Kubectl("wait", "--for=create", $"node/{lab.Nodes[^1].Name}", "--timeout=60s");
        lab.Cluster.Kubectl("wait", "--for=condition=Ready", "nodes", "--all", "--timeout=180s");
        lab.WaitForAgents();
        MustRestartWithoutApiServer(lab.Nodes[0]);

        // As in a cluster that has switched without the ConfigMap: only the journals know the API server's own address.
        guide.Shell("kubectl delete configmap fabric-api-server -n fabric-system");
        var said = guide.Run("install/uninstall.md", "On Kubernetes");
        foreach (var (node, kubelet) in lab.Nodes.Zip(lab.Kubelets))
        {
            Assert.Contains($"condition NetworkUnavailable of Node {node.Name} removed", said, StringComparison.Ordinal);
            Assert.DoesNotContain("fabric", node.Namespace.Run("nft", "list", "tables"), StringComparison.Ordinal);
            Assert.Empty(Directory.GetFiles(kubelet.Host.Folder + "/etc/cni/net.d"));
        }
        Assert.DoesNotContain("fabric", lab.Cluster.Kubectl("get", "namespaces,crds", "-o", "name"), StringComparison.Ordinal);
    });

    private static bool Answers(LabNamespace from, string url)
    {
        try
        {
            from.Run("curl", "--silent", "--fail", "--noproxy", "*", "--max-time", "2", url);
            return true;
        }
        catch (LabException)
        {
            return false;
        }
    }

    private static string? AgentOn(ILabNode node) =>
        LabCommand.Run("sh", "-c", "for p in $(ip netns pids \"$0\"); do if grep -qsx fabric-node /proc/$p/comm; then echo $p; fi; done", node.Namespace.Name)
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).FirstOrDefault();

    private string Status() =>
        lab.Cluster.Kubectl("exec", "--namespace=fabric-system", "daemonset/fabric-node", "--container=fabric-node", "--", "fabric", "status");

    private void MustRestartWithoutApiServer(ILabNode node)
    {
        var first = AgentOn(node)!;
        lab.Cluster.Kill();
        try
        {
            using (var agent = System.Diagnostics.Process.GetProcessById(int.Parse(first, CultureInfo.InvariantCulture)))
                agent.Kill();
            LabWait.Until(() => AgentOn(node) is { } next && next != first && Answers(node.Namespace, "http://127.0.0.1:9440/readyz"),
                "the kubelet restarts the agent", Long);
        }
        finally
        {
            lab.Cluster.Restart();
        }
    }

    /// <summary>kube-proxy's table also shows that it has kept its mode, which is not the default.</summary>
    private async Task MustServeAsync(LabSandbox client, bool byKubeProxy)
    {
        foreach (var from in lab.Nodes.Select(n => n.Namespace).Append(client.Network!))
            await LabWait.UntilAsync(async () => await LabTraffic.AskAsync(from, ClusterIp, 80) is not null, $"the Service answers {from.Name}", Long);
        foreach (var node in lab.Nodes)
        {
            LabWait.Until(() => Answers(lab.Underlay.Namespace, $"http://{node.Address}:{HealthCheckPort}/"), $"{node.Name} answers health checks", Long);
            Assert.Equal(byKubeProxy, node.Namespace.Run("nft", "list", "tables").Contains("kube-proxy", StringComparison.Ordinal));
        }
    }

    private void ApplyService() => lab.Cluster.Apply($$$"""
        apiVersion: v1
        kind: Service
        metadata: {name: web, namespace: default}
        spec:
          type: LoadBalancer
          clusterIP: {{{ClusterIp}}}
          externalTrafficPolicy: Local
          healthCheckNodePort: {{{HealthCheckPort}}}
          selector: {app: web}
          ports: [{port: 80, targetPort: {{{Port}}}}]
        """);
}
