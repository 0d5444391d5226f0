using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.Node.Tests.Policies;

[Trait("Feature", "policies")]
public sealed class TrafficPolicyFollowerTests
{
    private const string DbSpec = "{podSelector: {matchLabels: {app: db}}, ingress: [{from: [{serviceAccounts: [robot]}]}], "
        + "egress: [{to: [{apiServer: {}}]}, {ports: [{protocol: ICMP}]}, {ports: [{port: 53}]}]}";

    [Fact]
    public void Missing_definitions_are_no_fault_and_are_noticed_when_they_come() => PolicyNode.Run(async node =>
    {
        node.PutPod("db-0", "app: db");
        await node.SettleAsync();
        Assert.True(node.State.HasSynced);
        Assert.Empty(node.Follower.GetStatus().Conditions);

        Install(node);
        await node.SettleAsync();

        Assert.Equal("TrafficPolicy default/db", $"{Assert.Single(node.State.Pods["default/db-0"].EgressPolicies!.Value)}");
    });

    [Fact]
    public void A_pod_starts_with_the_api_server_and_service_accounts_resolved_and_follows_them() => PolicyNode.Run(async node =>
    {
        Install(node);
        PutApiServer(node, "172.18.0.9");
        node.Apply("""
            apiVersion: v1
            kind: Pod
            metadata: {name: job, namespace: default}
            spec: {nodeName: node-b, serviceAccountName: robot, containers: [{name: main, image: none}]}
            """);
        await new SimulatedKubernetesApi(node.Api.Api.State).PatchAsync(PodObject.Resource, "default", "job",
            new ApiPatch.Merge("""{"status": {"podIP": "10.244.2.7"}}"""u8.ToArray()), "status", default);
        node.PutPod("web", "app: web", "10.244.2.8", "node-b");
        await node.SettleAsync();
        node.PutPod("db-0", "app: db");

        Assert.Null(await node.AddAsync(node.PodRef("db-0"), "10.244.1.5"));

        await node.UntilAsync(state => state.Pods.ContainsKey("default/db-0"));
        Assert.Equal("172.18.0.9/32", $"{Assert.Single(node.State.Sets["API server"])}");
        Assert.Equal("10.244.2.7/32", $"{Assert.Single(node.State.Sets["pods pod/spec/serviceAccountName=robot in namespace default"])}");

        PutApiServer(node, "172.18.0.10");
        await node.SettleAsync();

        Assert.Equal("172.18.0.10/32", $"{Assert.Single(node.State.Sets["API server"])}");
        Assert.Equal("EndpointSlice default/kubernetes changed", node.Changes[^1].Reason);
    });

    [Fact]
    public void A_pod_does_not_start_until_the_peers_that_it_is_denied_are_known() => PolicyNode.Run(async node =>
    {
        Install(node, "{podSelector: {}, isolate: [], egress: [{action: Deny, to: [{outside: {}}]}]}");
        node.PutPod("db-0", "app: db");
        await node.SettleAsync();

        // This node has no bridge, so it does not know the pod network.
        Assert.StartsWith("the peers of TrafficPolicy default/db, egress[0] are not known", await node.AddAsync(node.PodRef("db-0"), "10.244.1.5"),
            StringComparison.Ordinal);

        Install(node, "{podSelector: {}, isolate: [], egress: [{action: Deny, to: [{nodeSelector: {}}]}]}");
        await node.SettleAsync();
        Assert.Null(await node.AddAsync(node.PodRef("db-0"), "10.244.1.5"));
    });

    [Fact]
    public void Exceptions_that_the_earlier_format_multiplies_are_reported_as_over_budget_until_the_upgrade_is_final() => PolicyNode.Run(async node =>
    {
        var exceptions = string.Join(',', Enumerable.Range(1, 1000).Select(host => $"'2001:db8:{host}::1/128'"));
        node.PutPolicy("large", $"{{ipBlock: {{cidr: '::/0', except: [{exceptions}]}} }}");
        node.PutPolicy("small", "{ipBlock: {cidr: 10.0.0.0/8, except: [10.0.0.0/9]} }");
        node.PutPod("db-0", "app: db");
        await node.SettleAsync();

        Assert.Equal("10.128.0.0/9", $"{Assert.Single(Assert.Single(node.State.Sets).Value)}");
        Assert.Equal("large", Assert.Single(node.Follower.GetStatus().Faults).Policy.Name);
        var events = await new SimulatedKubernetesApi(node.Api.Api.State).ListAsync(EventObject.Resource, ObjectQuery.All, 0, null, null, default);
        Assert.Contains("exceeds the budget of 50000 entries on node node-a", Assert.Single(events.Items).Message, StringComparison.Ordinal);

        await node.Fold.Journal.RaiseLevelAsync(PolicyFeature.ExceptionLevel, default);
        await node.SettleAsync();

        Assert.Equal([2, 1001], node.State.Sets.Values.Select(set => set.Count).Order());
        Assert.Empty(node.Follower.GetStatus().Faults);
    });

    private static void Install(PolicyNode node, string spec = DbSpec)
    {
        node.Apply(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "crds", "trafficpolicies.yaml")));
        node.Apply($$"""{apiVersion: fabric.cni.dev/v1alpha1, kind: TrafficPolicy, metadata: {name: db, namespace: default}, spec: {{spec}} }""");
    }

    private static void PutApiServer(PolicyNode node, string address) => node.Apply($$"""
        apiVersion: discovery.k8s.io/v1
        kind: EndpointSlice
        metadata: {name: kubernetes, namespace: default, labels: {kubernetes.io/service-name: kubernetes} }
        addressType: IPv4
        endpoints: [{addresses: [{{address}}]}]
        ports: [{name: https, port: 6443}]
        """);

    private static async Task<string?> AcceptedAsync(PolicyNode node)
    {
        var resource = PolicyStatusObject.ResourceOf(new PolicyRef("TrafficPolicy", "default", "db"))!;
        var stored = await new SimulatedKubernetesApi(node.Api.Api.State).GetAsync(resource, "default", "db", default);
        return Assert.Single(stored.Status!.Conditions!.Value).Status;
    }
}
