using Fabric.Archive;

namespace Fabric.EndToEnd;

/// <summary>Careless ways to remove Fabric and its history server, with real kubelets. The rest of the cluster must stay usable.</summary>
[Collection(KubeletLab.Users)]
[Trait("Tier", "all")]
[Trait("Feature", "archive")]
public sealed class KubeletRemovalTests(GuideLab lab) : IClassFixture<GuideLab>
{
    private const string ApiService = $"apiservice/{HistoryApi.ServiceName}";

    [SkippableFact]
    public Task After_Fabrics_namespace_is_deleted_pods_and_namespaces_end_and_it_can_be_installed_again() => lab.TestAsync(async () =>
    {
        var manual = lab.Manual;
        KubeletHistoryServer.Add(lab);
        WaitUntilRegistered();
        manual.Shell("helm get values fabric -n fabric-system -o yaml >installed.yaml");
        manual.Shell($"kubectl drain {lab.Nodes[0].Name} --ignore-daemonsets --timeout=2m; kubectl uncordon {lab.Nodes[0].Name}");
        manual.Shell("kubectl rollout status -n fabric-system deployment/fabric-history --timeout=2m");
        WaitUntilRegistered();
        await lab.PodsAsync("web", "db");

        // Without this owner, as before Kubernetes 1.33, the server has to notice the deletion.
        Assert.Equal("IPAddress", manual.Shell("kubectl get csr/fabric-history-api -o jsonpath={.metadata.ownerReferences[*].kind}").Trim());
        manual.Shell($$"""kubectl patch {{ApiService}} --type merge --patch '{"metadata": {"ownerReferences": null} }'""");
        manual.Shell("kubectl delete namespace fabric-system --timeout=3m");
        manual.Shell("kubectl delete daemonset web --cascade=foreground --timeout=2m");
        manual.Shell("kubectl create namespace short; kubectl delete namespace short --timeout=1m");

        InstallAgain();
        var pods = await lab.PodsAsync("db", "new");
        // From a new pod to an old one on the other node.
        pods[1].Network!.Run("ping", "-c", "1", "-w", "20", $"{pods[2].Addresses[0]}");
        Assert.DoesNotContain("default/web-", manual.Shell($"kubectl fabric ports --node {lab.Nodes[1].Name}"), StringComparison.Ordinal);
        WaitUntilRegistered();

        // The server leaves no APIService behind that the agents would have had to remove.
        manual.Shell("kubectl delete daemonset -n fabric-system fabric-node --cascade=foreground");
        manual.Shell($"kubectl wait {ApiService} --for=delete --timeout=3m");
        manual.Shell("helm upgrade fabric charts/fabric -n fabric-system --reuse-values");
        lab.WaitForAgents();
        WaitUntilRegistered();

        // Now no part of Fabric may delete it.
        manual.Shell("kubectl delete clusterrolebinding fabric-history fabric-node-history");
        manual.Shell("kubectl delete namespace fabric-system --timeout=3m");

        // The documented way, although the server's node is not drained.
        InstallAgain();
        WaitUntilRegistered();
        manual.Shell("kubectl delete daemonset db new --cascade=foreground --timeout=2m");
        manual.Run("install/helm.md", "Uninstall");
        manual.Shell($"kubectl wait {ApiService} --for=delete --timeout=1m; kubectl get pvc -n fabric-system fabric-history");

        void InstallAgain()
        {
            manual.Shell("""kubectl patch pv history --type merge --patch '{"spec": {"claimRef": null}}'""");
            manual.Shell("helm install fabric charts/fabric -n fabric-system --create-namespace -f installed.yaml");
            lab.WaitForAgents();
        }

        void WaitUntilRegistered() => manual.Shell(
            $"kubectl wait {ApiService} --for=create --timeout=4m; kubectl wait {ApiService} --for=condition=Available --timeout=2m");
    });
}
