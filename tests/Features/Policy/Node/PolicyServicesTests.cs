using Fabric.Kubernetes;
using Fabric.Policy;

namespace Fabric.Node.Tests.Policies;

/// <summary>What a node knows of Services, to judge what its pods send there.</summary>
[Trait("Feature", "policies")]
[Trait("Feature", "services")]
public sealed class PolicyServicesTests
{
    private const string ApiServer = "10.96.0.1/32 tcp/443";

    [Fact]
    public void Of_all_Services_those_with_endpoints_outside_are_known_and_their_changes_are_named() => PolicyNode.Run(async node =>
    {
        PutApiServer(node, "172.18.0.2");
        // Its endpoints are pods.
        PutService(node, "web", "clusterIPs: [10.96.0.2], ports: [{port: 80}]", "10.244.2.3", "{port: 8080, name: ''}");
        PutService(node, "headless", "clusterIPs: [None], ports: [{port: 80}]", "172.18.0.9", "{port: 80, name: ''}");
        PutService(node, "elsewhere", "type: ExternalName, externalName: example.org, ports: [{port: 80}]", "172.18.0.9", "{port: 80, name: ''}");
        node.Apply("{apiVersion: v1, kind: Service, metadata: {name: empty, namespace: default}, spec: {clusterIPs: [10.96.0.4], ports: [{port: 80}]}}");
        // The names say which port is which, and one port of the two leads to a pod alone.
        PutService(node, "db", "clusterIPs: [10.96.0.5, 'fd00:10:96::5'], ports: [{name: sql, port: 1}, {name: admin, port: 2, protocol: UDP}, {name: none, port: 3}]",
            "172.18.0.7", "{name: admin, port: 99, protocol: UDP}, {name: sql, port: 5432}");
        node.Apply("{apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: {name: kubernetes}, spec: {cidrs: [10.96.0.0/20]}}");
        await node.SettleAsync();
        Assert.Empty(node.State.Sets);

        Isolate(node);
        await node.UntilAsync(s => s.Sets.Count == 6);
        Assert.Equal([ApiServer, "10.96.0.5/32 tcp/1", "10.96.0.5/32 udp/2"], Members(node, ServiceSets.NonPodServices));
        Assert.Equal(["172.18.0.2/32 tcp/6443"], Members(node, $"endpoints of {ApiServer}"));
        Assert.Equal(["172.18.0.7/32 tcp/5432"], Members(node, "endpoints of 10.96.0.5/32 tcp/1"));
        Assert.Equal(["172.18.0.7/32 udp/99"], Members(node, "endpoints of 10.96.0.5/32 udp/2"));
        Assert.Equal(["10.96.0.0/20"], Members(node, ServiceSets.ServiceCidrs));

        PutApiServer(node, "172.18.0.2", "172.18.0.3");
        await node.UntilAsync(s => s.Sets[$"endpoints of {ApiServer}"].Count == 2);
        Assert.Equal("EndpointSlice default/kubernetes changed", node.Changes[^1].Reason);
        await node.DeleteAsync(ServiceObject.Resource, "default", "db");
        await node.UntilAsync(s => s.Sets.Count == 4);
        await node.DeleteAsync(NetworkPolicyObject.Resource, "default", "isolated");
        await node.UntilAsync(s => s.IsEmpty);
    });

    [Fact]
    public void A_restarted_agent_knows_them_without_the_api() => PolicyNode.Run(async node =>
    {
        PutApiServer(node, "172.18.0.2");
        Isolate(node);
        await node.UntilAsync(s => s.Sets.ContainsKey($"endpoints of {ApiServer}"));
        await node.SettleAsync();
        var (sets, changes) = (node.State.Sets, node.Changes.Count);
        node.Api.Api.Before = (request, _) => request.Kind.Plural is "services" or "endpointslices"
            ? throw new KubernetesException("LIST", ApiFault.Unavailable, "it starts", hadNoEffect: true) : Task.CompletedTask;
        await node.RestartAsync();
        await node.SettleAsync();
        Assert.Equal(changes, node.Changes.Count);
        Assert.Equal(sets, node.State.Sets);
        PutApiServer(node, "172.18.0.4");
        node.Api.Api.Before = null;
        await node.UntilAsync(s => s.Sets[$"endpoints of {ApiServer}"].Single().ToString() == "172.18.0.4/32 tcp/6443");
    });

    [Fact]
    public void With_the_roles_of_an_earlier_release_policies_hold_without_them_and_the_agent_says_so() => PolicyNode.Run(async node =>
    {
        node.Api.Api.Before = (request, _) => request.Kind.Plural is "services" or "endpointslices"
            ? throw new KubernetesException("LIST", ApiFault.Forbidden, "no role", hadNoEffect: true) : Task.CompletedTask;
        PutApiServer(node, "172.18.0.2");
        node.PutPod("db-0", "app: db");
        Isolate(node);
        await node.UntilAsync(s => s.Pods.ContainsKey("default/db-0"));
        await node.SettleAsync();
        const string missing = "this agent may not read Services and EndpointSlices: apply the ClusterRole of this release's manifests";
        Assert.Equal($"isolated pods reach every Service that has endpoints outside the pod network, because {missing}",
            Assert.Single(node.Follower.GetStatus().Conditions));
        Assert.Contains(node.Api.Lines, line => line.Contains("apply the ClusterRole of this release's manifests", StringComparison.Ordinal));

        node.Api.Api.Before = null;
        await node.UntilAsync(s => s.Sets.ContainsKey($"endpoints of {ApiServer}"));
        Assert.Empty(node.Follower.GetStatus().Conditions);
    });

    private static IEnumerable<string> Members(PolicyNode node, string set) => node.State.Sets[set].Select(m => m.ToString());

    private static void Isolate(PolicyNode node) => node.Apply("""
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: isolated, namespace: default}
        spec: {podSelector: {}, policyTypes: [Egress]}
        """);

    private static void PutApiServer(PolicyNode node, params string[] addresses) =>
        PutService(node, "kubernetes", "clusterIPs: [10.96.0.1], ports: [{name: https, port: 443}]", string.Join(", ", addresses), "{name: https, port: 6443}");

    private static void PutService(PolicyNode node, string name, string spec, string addresses, string ports) => node.Apply($$$"""
        apiVersion: v1
        kind: Service
        metadata: {name: {{{name}}}, namespace: default}
        spec: { {{{spec}}} }
        ---
        apiVersion: discovery.k8s.io/v1
        kind: EndpointSlice
        metadata: {name: {{{name}}}, namespace: default, labels: {kubernetes.io/service-name: {{{name}}}}}
        addressType: IPv4
        endpoints: [{addresses: [{{{addresses}}}]}]
        ports: [{{{ports}}}]
        """);
}
