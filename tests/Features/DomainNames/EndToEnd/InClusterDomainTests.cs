using System.Net;
using System.Text;
using Fabric.Kubernetes;
using Fabric.Lab;
using static Fabric.EndToEnd.DomainLab;

namespace Fabric.EndToEnd;

/// <summary>An allowed name whose owner points it into the cluster.</summary>
[Trait("Tier", "all")]
[Collection(nameof(DomainLab))]
[Trait("Feature", "domain-names")]
public sealed class InClusterDomainTests(DomainLab lab)
{
    private const string Name = "inside.test", LoadBalancerIp = "198.19.0.1";
    private const int Port = 7443;

    [SkippableFact]
    public Task A_name_opens_no_pod_no_node_and_no_endpoint_of_a_LoadBalancer_IP() => lab.TestAsync(async () =>
    {
        await using var server = await lab.AddPodAsync(lab.Second, null);
        await using var pod = await lab.AddPodAsync(lab.First, null);
        using var inPod = LabTraffic.Serve(server.Namespace, Port, "pod");
        using var onOwnNode = LabTraffic.Serve(lab.First.Namespace, Port, "own node");
        using var onOtherNode = LabTraffic.Serve(lab.Second.Namespace, Port, "other node");
        await ExposeAsync(server);
        string[] targets = [server.Ip(v6: false), $"{lab.First.Lab.Address}", $"{lab.Second.Lab.Address}", LoadBalancerIp];
        foreach (var target in targets)
            await UntilAsync(async () => await AskAsync(target) is not null, $"{target} answers without a policy");
        await pod.AllowAsync(Name);

        foreach (var target in targets)
        {
            lab.Script = query => DnsWire.Answer(query, DnsWire.Address(null, IPAddress.Parse(target), 300));
            await pod.ResolveAsync(Scripted(v6: false), Name, v6: false);
            Assert.Null(await AskAsync(target));
        }

        lab.Answer(41, ttl: 300);
        Assert.True(await pod.ReachesAsync(await pod.ResolveAsync(Scripted(v6: false), Name, v6: false)));
        await UntilAsync(async () => (await pod.FabricAsync("why", pod.Name, targets[2], "--port", $"{Port}"))
            .Contains("A domain name allows no pod or node of the cluster", StringComparison.Ordinal), "why names the reason");

        Task<string?> AskAsync(string target) => LabTraffic.AskAsync(pod.Namespace, target, Port, within: DomainPod.Briefly);
    });

    private async Task ExposeAsync(DomainPod server)
    {
        lab.Server.Apply($$"""
            apiVersion: v1
            kind: Service
            metadata: {name: web, namespace: {{server.Ns}} }
            spec: {type: LoadBalancer, loadBalancerClass: example.test/other, clusterIP: 10.96.0.80, clusterIPs: [10.96.0.80],
              ports: [{name: web, port: {{Port}} }]}
            ---
            apiVersion: discovery.k8s.io/v1
            kind: EndpointSlice
            metadata: {name: web, namespace: {{server.Ns}}, labels: {kubernetes.io/service-name: web} }
            addressType: IPv4
            endpoints: [{addresses: [{{server.Ip(v6: false)}}], nodeName: {{server.Node.Lab.Name}} }]
            ports: [{name: web, port: {{Port}} }]
            """);
        var status = $$"""{"status": {"loadBalancer": {"ingress": [{"ip": "{{LoadBalancerIp}}"}]} } }""";
        await lab.Api.PatchAsync(ServiceObject.Resource, server.Ns, "web", new ApiPatch.Merge(Encoding.UTF8.GetBytes(status)), "status", default);
    }
}
