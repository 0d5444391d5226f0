using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Services of type LoadBalancer without any other load balancer, asked from outside.</summary>
[Trait("Feature", "load-balancer")]
[Trait("Feature", "services")]
[Trait("Tier", "all")]
public sealed class ServiceAddressAgentTests(HostServiceLab lab) : IClassFixture<HostServiceLab>
{
    private const string Address = "192.0.2.65";

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    [SkippableFact]
    public Task A_client_outside_reaches_a_Service_by_the_address_that_a_pool_gave_it() => lab.TestAsync(async () =>
    {
        using var far = await lab.Second.AddPodAsync();
        using var server = LabTraffic.Serve(far.Namespace, HostServiceLab.PodPort, "far");
        lab.Server.Apply($$$"""
            apiVersion: v1
            kind: Service
            metadata: {name: shop, namespace: default}
            spec:
              type: LoadBalancer
              clusterIP: 10.96.0.90
              clusterIPs: [10.96.0.90]
              ports: [{name: http, port: 80, nodePort: 30060, protocol: TCP}]
            ---
            apiVersion: discovery.k8s.io/v1
            kind: EndpointSlice
            metadata: {name: shop, namespace: default, labels: {kubernetes.io/service-name: shop}}
            addressType: IPv4
            endpoints: [{addresses: [{{{far.Address}}}], nodeName: {{{far.Node.Lab.Name}}}}]
            ports: [{name: http, port: {{{HostServiceLab.PodPort}}}, protocol: TCP}]
            ---
            apiVersion: fabric.cni.dev/v1alpha1
            kind: AddressPool
            metadata: {name: public}
            spec: {addresses: [192.0.2.64/28]}
            """);
        await LabWait.UntilAsync(IsServedAsync, "the client outside is answered", Long);

        // Every node tells who has which address, also the one that gives them no more.
        foreach (var node in lab.Nodes)
        {
            await LabWait.UntilAsync(async () => (await FabricTool.RunAsync(node, "addresses")).MustEndWith(0).Stdout
                .Contains("Service default/shop", StringComparison.Ordinal), "the node knows the address", Long);
            var answer = (await FabricTool.RunAsync(node, "addresses", "-o", "json")).MustEndWith(0).Json;
            Assert.Equal((Address, "used", "shop"), ($"{answer["addresses"]![0]!["address"]}", $"{answer["addresses"]![0]!["state"]}",
                $"{answer["addresses"]![0]!["holder"]!["name"]}"));
            Assert.Equal(("public", 1, 13), ($"{answer["pools"]![0]!["pool"]}", (int)answer["pools"]![0]!["used"]!, (int)answer["pools"]![0]!["free"]!));
        }

        Assert.Contains($"{Address} of address pool public was assigned to Service default/shop",
            (await FabricTool.RunAsync(lab.Second, "events", "--kind", "observed")).MustEndWith(0).Stdout, StringComparison.Ordinal);

        // The agent with the singletons is one of these.
        foreach (var node in lab.Nodes)
            await node.CrashAndRestartAsync();
        await LabWait.UntilAsync(IsServedAsync, "the address is the Service's still", Long);
    });

    private async Task<bool> IsServedAsync() => (await LabTraffic.AskAsync(lab.Underlay.Namespace, Address, 80, ServiceLab.Outside))
        ?.StartsWith("far ", StringComparison.Ordinal) == true;
}
