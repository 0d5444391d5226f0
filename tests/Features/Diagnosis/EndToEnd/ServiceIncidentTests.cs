using System.Net;
using Fabric.Kubernetes;
using Xunit.Abstractions;

namespace Fabric.EndToEnd.Incidents;

/// <summary>A Service or its pods break a connection that worked.</summary>
[Trait("Tier", "all")]
[Trait("Feature", "diagnosis")]
public sealed class ServiceIncidentTests(IncidentLab lab, ITestOutputHelper output) : IncidentTestBase(lab, output)
{
    [SkippableFact]
    public Task No_endpoint_is_ready() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        await why.WorksAsync();
        scene.PutEndpoints(isReady: false);
        await why.FailsAsync("fails", "noEndpoint", $"Not ready: {scene.AddressOf("db-0")}");
        scene.PutEndpoints();
    });

    /// <remarks>Modelled on prometheus-community/helm-charts#1009.</remarks>
    [SkippableFact]
    public Task The_selector_matches_no_pod() => PlayAsync(Ipv6Behind.KubeProxy, async (scene, why) =>
    {
        await why.WorksAsync();
        scene.PutService(app: "database");
        scene.PutEndpoints(count: 0);
        await why.FailsAsync("fails", "noEndpoint", "spec.selector.app: db → database");
        scene.PutEndpoints();
    });

    [SkippableFact]
    public Task The_Service_gets_another_port() => PlayAsync(Ipv6Behind.KubeProxy, async (scene, why) =>
    {
        await why.WorksAsync();
        scene.PutService(port: 81);
        await why.FailsAsync("fails", "wrongPort", "has no port tcp/80, only tcp/81");
        scene.PutService();
    });

    /// <remarks>Modelled on ArroyoSystems/arroyo#682.</remarks>
    [SkippableFact]
    [Trait("Shard", "native")]
    public Task The_target_port_is_wrong() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        await why.WorksAsync();
        scene.PutService(targetPort: "9090");
        scene.PutEndpoints(port: 9090);
        await why.FailsAsync("fails", "wrongPort", "spec.ports[0].targetPort: 8080 → 9090", "listened on 8080");
        why.PasteRemedy();
        Assert.Equal("8080", (await scene.Lab.Api.GetAsync(ServiceObject.Resource, scene.Ns, "db", default)).Spec!.Ports!.Value[0].TargetPort);
        scene.PutEndpoints();
    });

    /// <remarks>Modelled on ionos-cloud/cluster-api-provider-proxmox#876.</remarks>
    [SkippableFact]
    public Task No_container_has_the_named_target_port() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        await why.WorksAsync();
        scene.PutService(targetPort: "http");
        scene.PutEndpoints(port: null);
        await why.FailsAsync("fails", "wrongPort", "has its targetPort http");
        scene.PutEndpoints();
    });

    [SkippableFact]
    public Task The_Service_is_deleted() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        await why.WorksAsync();
        await scene.Lab.Api.DeleteAsync(ServiceObject.Resource, scene.Ns, "db", null, default);
        await why.FailsAsync("fails", "noService", "was deleted");
        scene.PutService();
    });

    [SkippableFact]
    public Task The_traffic_policy_is_local() => PlayAsync(Ipv6Behind.KubeProxy, async (scene, why) =>
    {
        await why.WorksAsync();
        scene.PutService(spec: "internalTrafficPolicy: Local,");
        await why.FailsAsync("fails", "noEndpoint", "spec.internalTrafficPolicy: Cluster → Local");
        why.PasteRemedy();
    });

    /// <remarks>Modelled on kubernetes/kubernetes#103804.</remarks>
    [SkippableFact]
    public Task An_endpoint_outlives_its_pod() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        await why.WorksAsync();
        await scene.DeletePodAsync("db-0");
        await why.FailsAsync("fails", "noPod", "which is still an endpoint");
        await scene.AddPodAsync("db-0", "db", scene.Far);
        scene.PutEndpoints();
    });

    /// <remarks>Modelled on kubernetes/kubernetes#28969.</remarks>
    [SkippableFact]
    public Task A_client_keeps_the_address_of_a_replaced_pod() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        var former = scene.AddressOf("db-0");
        scene.Question = ["deploy/web", "sts/db"];
        scene.Call(former, Scene.TargetPort);
        await why.WorksAsync();
        await scene.DeletePodAsync("db-0");
        await scene.AddPodAsync("db-0", "db", scene.Far);
        await why.FailsAsync("fails", "noPod", $"it still uses {former}");
        scene.Call(scene.AddressOf("db-0"), Scene.TargetPort);
    });

    [SkippableFact]
    public Task One_of_two_servers_stops() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        await scene.AddPodAsync("db-1", "db", scene.Near);
        scene.PutEndpoints(count: 2);
        var once = scene.TryAsync;
        scene.TryAsync = async () => (await Task.WhenAll(Enumerable.Range(0, 16).Select(_ => once()))).All(isAnswered => isAnswered);
        await why.WorksAsync();
        scene.Listen("db-0");
        await why.FailsAsync("partly", "noListener", $"only 1 of 2 endpoints ({scene.Ns}/db-0)");
        scene.Listen("db-0", scene.AddressOf("db-0"));
    });

    /// <remarks>Modelled on kubernetes/website#7281.</remarks>
    [SkippableFact]
    public Task The_server_listens_on_localhost() => PlayAsync(Ipv6Behind.KubeProxy, async (scene, why) =>
    {
        await why.WorksAsync();
        scene.Listen("db-0", scene.IsV6 ? IPAddress.IPv6Loopback : IPAddress.Loopback);
        await why.FailsAsync("fails", "noListener", "only on localhost");
        scene.Listen("db-0", scene.AddressOf("db-0"));
    });

    /// <remarks>Modelled on envoyproxy/gateway#4565.</remarks>
    [SkippableFact]
    public Task The_server_listens_only_on_IPv4() => PlayInIpv6BehindKubeProxyAsync(async (scene, why) =>
    {
        await why.WorksAsync();
        scene.Listen("db-0", IPAddress.Any);
        await why.FailsAsync("fails", "noListener", "not on its IPv6 address");
        scene.Listen("db-0", scene.AddressOf("db-0"));
    });

    [SkippableFact]
    public Task A_pod_calls_its_own_Service_before_it_is_ready() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        scene.Question = ["sts/db", "svc/db"];
        scene.TryAsync = () => Scene.ReachesAsync(scene["db-0"].Namespace, scene.ClusterIp, Scene.Port);
        await why.WorksAsync();
        scene.PutEndpoints(isReady: false);
        await why.FailsAsync("fails", "noEndpoint");
        scene.PutEndpoints();
    });

    [SkippableFact]
    [Trait("Datapath", "both")]
    public Task A_UDP_server_stops() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        scene.Question = ["deploy/web", "sts/db"];
        scene.Call(scene.AddressOf("db-0"), Scene.TargetPort, isUdp: true);
        await why.WorksAsync();
        scene.Listen("db-0");
        await why.FailsAsync("fails", "noListener", "nothing listens on udp/8080");
        scene.Listen("db-0", scene.AddressOf("db-0"));
    });

    [SkippableFact]
    public Task The_pod_does_not_answer() => PlayAsync(Ipv6Behind.KubeProxy, async (scene, why) =>
    {
        await why.WorksAsync();
        scene.Filter(scene["db-0"].Namespace, "input", "tcp dport 8080 drop");
        await why.FailsAsync("fails", "noAnswer", "delivered the packets to the pod");
        scene.Filter(scene["db-0"].Namespace, "input", null);
    });

    /// <remarks>Modelled on kubernetes/kubernetes#38372.</remarks>
    [SkippableFact]
    public Task Kube_proxy_hangs() => PlayInIpv6BehindKubeProxyAsync(async (scene, why) =>
    {
        scene.CallFromOutside(scene.AddressOf(scene.Near), scene.NodePort);
        await why.WorksAsync();
        scene.Lab.KubeProxy.Pause();
        try
        {
            await scene.DeletePodAsync("db-0");
            await scene.AddPodAsync("db-0", "db", scene.Near);
            scene.PutEndpoints();
            await why.FailsAsync("fails", "proxy", "which is not a ready endpoint");
        }
        finally
        {
            scene.Lab.KubeProxy.Resume();
        }
    });

    /// <remarks>Modelled on kubernetes/kubernetes#121371.</remarks>
    [SkippableFact]
    public Task A_node_port_has_no_local_endpoint() => PlayAsync(Ipv6Behind.KubeProxy, async (scene, why) =>
    {
        scene.CallFromOutside(scene.AddressOf(scene.Near), scene.NodePort);
        await why.WorksAsync();
        scene.PutService(spec: "externalTrafficPolicy: Local,");
        await why.FailsAsync("fails", "noEndpoint", "its externalTrafficPolicy is Local");
        why.PasteRemedy();
    });

    [SkippableFact]
    public Task The_source_ranges_of_a_LoadBalancer_exclude_the_client() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        scene.CallFromOutside(await scene.PutLoadBalancerAsync(), Scene.Port);
        await why.WorksAsync();
        scene.PutService(type: "LoadBalancer", spec: "loadBalancerSourceRanges: [192.0.2.0/24, '2001:db8::/32'],");
        await why.FailsAsync("fails", "sourceRange", "spec.loadBalancerSourceRanges");
        why.PasteRemedy();
    });
}
