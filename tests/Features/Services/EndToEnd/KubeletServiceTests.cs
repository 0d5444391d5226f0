using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>
/// k8s/fabric-without-kube-proxy.yaml on a cluster with real kubelets. The agents have only the rights that it gives them, and Kubernetes' own controller
/// writes the EndpointSlices.
/// </summary>
[Collection(KubeletLab.Users)]
[Trait("Feature", "services")]
[Trait("Tier", "all")]
public sealed class KubeletServiceTests(KubeletServiceLab lab) : IClassFixture<KubeletServiceLab>
{
    private const string Balancer = KubeletServiceLab.PoolAddress;

    private const int Port = 8080;

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    [SkippableFact]
    public Task Pods_and_clients_outside_reach_a_Service_until_a_policy_forbids_it() => lab.TestAsync(async () =>
    {
        var pods = await lab.InstallAsync();
        using var first = LabTraffic.Serve(pods[0].Network!, Port, "web");
        using var second = LabTraffic.Serve(pods[2].Network!, Port, "web");
        lab.Cluster.Apply($$$"""
            apiVersion: v1
            kind: Service
            metadata: {name: web, namespace: default}
            spec:
              type: LoadBalancer
              loadBalancerIP: {{{Balancer}}}
              externalTrafficPolicy: Local
              selector: {app: web}
              ports: [{port: 80, targetPort: {{{Port}}}}]
            """);
        lab.Cluster.Kubectl("wait", "service/web", $"--for=jsonpath={{.status.loadBalancer.ingress[0].ip}}={Balancer}", "--timeout=60s");
        var (client, clusterIp) = (pods[1], lab.Cluster.Kubectl("get", "service/web", "-o", "jsonpath={.spec.clusterIP}"));
        await LabWait.UntilAsync(async () => await AskAsPodAsync() == $"web {client.Addresses[0]}", "a pod is answered", Long);
        await LabWait.UntilAsync(async () => await AskFromOutsideAsync() == $"web {ServiceLab.Outside}", "the client outside is answered", Long);
        LabWait.Until(() => lab.Cluster.Kubectl("events", "--for=service/web").Contains("FabricAddressPlaced", StringComparison.Ordinal),
            "an Event says which node answers", Long);

        lab.Cluster.Apply("""
            apiVersion: networking.k8s.io/v1
            kind: NetworkPolicy
            metadata: {name: only-pods, namespace: default}
            spec:
              podSelector: {matchLabels: {app: web}}
              ingress: [{from: [{podSelector: {matchLabels: {app: client}}}]}]
            """);
        await LabWait.UntilAsync(async () => await AskFromOutsideAsync() is null && await AskAsPodAsync() is not null, "only the pod is answered", Long);
        lab.MustLackNoRight();

        Task<string?> AskAsPodAsync() => LabTraffic.AskAsync(client.Network!, clusterIp, 80);

        Task<string?> AskFromOutsideAsync() => LabTraffic.AskAsync(lab.Underlay.Namespace, Balancer, 80, ServiceLab.Outside);
    });
}
