using Fabric.Kubernetes;
using Fabric.Policy;

namespace Fabric.Node.Tests.Policies;

/// <summary>What a node reads to resolve the peer <c>apiServer</c>.</summary>
[Trait("Feature", "policies")]
public sealed class ApiServerPeerTests
{
    private static readonly string s_set = $"{PeerSelector.ApiServer}";

    [Fact]
    public void Isolation_alone_needs_no_Service() => PolicyNode.Run(async node =>
    {
        var asked = new HashSet<string>();
        node.Api.Api.Before = (request, _) => Task.FromResult(asked.Add(request.Kind.Plural));
        node.PutPod("db-0", "app: db");
        node.Apply("""
            apiVersion: networking.k8s.io/v1
            kind: NetworkPolicy
            metadata: {name: isolated, namespace: default}
            spec: {podSelector: {}, policyTypes: [Egress]}
            """);

        await node.UntilAsync(s => s.Pods.GetValueOrDefault("default/db-0") is { IsEgressIsolated: true });
        await node.SettleAsync();

        Assert.Empty(node.State.Sets);
        Assert.Empty(asked.Intersect(["services", "endpointslices", "servicecidrs"]));
    });

    [Fact]
    public void Only_the_endpoints_of_the_API_server_count_and_their_changes_are_named() => PolicyNode.Run(async node =>
    {
        PutSlice(node, "kubernetes", "172.18.0.2");
        PutSlice(node, "web", "172.18.0.9");
        await AllowApiServerAsync(node);
        Assert.Equal(["172.18.0.2/32"], Members(node.State));

        PutSlice(node, "kubernetes", "172.18.0.2, 172.18.0.3");
        await node.UntilAsync(s => Members(s) is ["172.18.0.2/32", "172.18.0.3/32"]);
        Assert.Equal("EndpointSlice default/kubernetes changed", node.Changes[^1].Reason);

        await node.DeleteAsync(EndpointSliceObject.Resource, "default", "kubernetes");
        await node.UntilAsync(s => Members(s) is []);
    });

    [Fact]
    public void A_restarted_agent_knows_them_without_the_api() => PolicyNode.Run(async node =>
    {
        PutSlice(node, "kubernetes", "172.18.0.2");
        await AllowApiServerAsync(node);
        var changes = node.Changes.Count;
        node.Api.Api.Before = (request, _) => request.Kind.Plural is "endpointslices"
            ? throw new KubernetesException("LIST", ApiFault.Unavailable, "it starts", hadNoEffect: true) : Task.CompletedTask;

        await node.RestartAsync();
        await node.SettleAsync();

        Assert.Equal(changes, node.Changes.Count);
        Assert.Equal(["172.18.0.2/32"], Members(node.State));
        PutSlice(node, "kubernetes", "172.18.0.4");
        node.Api.Api.Before = null;
        await node.UntilAsync(s => Members(s) is ["172.18.0.4/32"]);
    });

    private static string[] Members(PolicyState state) => [.. state.Sets.GetValueOrDefault(s_set, []).Select(member => $"{member}")];

    private static async Task AllowApiServerAsync(PolicyNode node)
    {
        node.PutPod("db-0", "app: db");
        node.Apply(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "crds", "trafficpolicies.yaml")));
        node.Apply($$$"""
            apiVersion: {{{TrafficPolicyObject.Resource.ApiVersion}}}
            kind: TrafficPolicy
            metadata: {name: api, namespace: default}
            spec: {podSelector: {}, egress: [{to: [{apiServer: {} }]}]}
            """);
        await node.UntilAsync(s => Members(s) is not []);
        await node.SettleAsync();
    }

    private static void PutSlice(PolicyNode node, string service, string addresses) => node.Apply($$$"""
        apiVersion: discovery.k8s.io/v1
        kind: EndpointSlice
        metadata: {name: {{{service}}}, namespace: default, labels: {kubernetes.io/service-name: {{{service}}}}}
        addressType: IPv4
        endpoints: [{addresses: [{{{addresses}}}]}]
        ports: [{name: https, port: 6443}]
        """);
}
