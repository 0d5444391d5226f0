using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Policy;

namespace Fabric.Node.Tests.Policies;

/// <summary>What people are told of policies and of the agent's part in them.</summary>
[Trait("Feature", "policies")]
public sealed class PolicyFaultsTests
{
    private const string Definitions = """
        apiVersion: apiextensions.k8s.io/v1
        kind: CustomResourceDefinition
        metadata:
          name: clusternetworkpolicies.policy.networking.k8s.io
          annotations: {api-approved.kubernetes.io: "https://github.com/kubernetes-sigs/network-policy-api/pull/300"}
        spec:
          group: policy.networking.k8s.io
          scope: Cluster
          names: {kind: ClusterNetworkPolicy, listKind: ClusterNetworkPolicyList, plural: clusternetworkpolicies, singular: clusternetworkpolicy}
          versions:
            - name: v1beta1
              served: true
              storage: true
              subresources: {status: {}}
              schema:
                openAPIV3Schema:
                  type: object
                  properties:
                    spec: {type: object, x-kubernetes-preserve-unknown-fields: true}
                    status:
                      type: object
                      properties:
                        conditions:
                          type: array
                          x-kubernetes-list-type: map
                          x-kubernetes-list-map-keys: [type]
                          items:
                            type: object
                            required: [type, status, reason, message, lastTransitionTime]
                            properties:
                              type: {type: string}
                              status: {type: string}
                              reason: {type: string}
                              message: {type: string}
                              lastTransitionTime: {type: string, format: date-time}
        """;

    private const string Faulty = """
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: faulty, namespace: default}
        spec: {podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/40}}]}, {from: [{ipBlock: {cidr: 10.1.0.0/16}}]}]}
        """;

    [Fact]
    public void What_is_wrong_is_an_event_on_the_policy_and_the_rest_holds() => PolicyNode.Run(async node =>
    {
        node.IsSingleton = true;
        node.PutPod("db-0", "app: db");
        node.Apply(Faulty);
        await node.SettleAsync();
        var said = Assert.Single(await EventsAsync(node));
        Assert.True(said is { Type: "Warning", Reason: "FabricPolicyFault", InvolvedObject: { Kind: "NetworkPolicy", Name: "faulty" } });
        Assert.Contains("spec.ingress[0].from[0].ipBlock.cidr", said.Message, StringComparison.Ordinal);
        Assert.Contains("10.0.0.0/40", said.Message, StringComparison.Ordinal);
        Assert.Equal("spec.ingress[0].from[0].ipBlock.cidr", Assert.Single(node.Follower.GetStatus().Faults).Field);
        Assert.Contains("10.1.0.0/16", node.State.Sets.Keys);
        await node.RestartAsync();
        await node.SettleAsync();
        Assert.Single(await EventsAsync(node));
    });

    [Fact]
    public void Only_the_agent_with_the_singletons_says_it() => PolicyNode.Run(async node =>
    {
        node.Apply(Faulty);
        await node.SettleAsync();
        Assert.Empty(await EventsAsync(node));
        Assert.Single(node.Follower.GetStatus().Faults);
        node.IsSingleton = true;
        await node.SettleAsync();
        Assert.Single(await EventsAsync(node));
    });

    [Fact]
    public void A_kind_that_comes_later_is_found_and_its_absence_is_no_fault() => PolicyNode.Run(async node =>
    {
        node.IsSingleton = true;
        node.PutPod("db-0", "app: db");
        await node.SettleAsync();
        Assert.True(node.State.HasSynced);
        Assert.Empty(node.Api.Lines);
        Assert.Empty(node.Follower.GetStatus().Conditions);
        node.Apply(Definitions);
        node.Apply(Cluster("Accept"));
        await node.UntilAsync(s => s.Rules.Count == 1);
        await node.SettleAsync();
        Assert.True(Condition(node) is { } good && good["status"]!.ToString() == "True");
        node.Apply(Cluster("Maybe"));
        await node.SettleAsync();
        Assert.True(Condition(node) is { } bad && bad["status"]!.ToString() == "False" && bad["message"]!.ToString().Contains("Maybe", StringComparison.Ordinal));
        Assert.Empty(node.Api.Lines);
    });

    [Theory]
    [InlineData(ApiFault.Forbidden)]
    [InlineData(ApiFault.NotFound)]
    [InlineData(ApiFault.Timeout)]
    public void A_restarted_agent_keeps_the_policies_of_a_kind_that_it_cannot_read(ApiFault fault) => PolicyNode.Run(async node =>
    {
        node.PutPod("db-0", "app: db");
        node.Apply(Definitions);
        node.Apply(Cluster("Deny"));
        await node.UntilAsync(s => s.Rules.Count == 1);
        node.Api.Api.Before = (request, _) => request.Kind.Plural == "clusternetworkpolicies"
            ? throw new KubernetesException($"{request}", fault, "failed on demand", hadNoEffect: true) : Task.CompletedTask;
        await node.RestartAsync();
        await node.SettleAsync();
        Assert.Single(node.State.Rules);
        Assert.Contains(node.Follower.GetStatus().Conditions,
            c => c.StartsWith("policies can't be updated, so the last known ones stay in effect", StringComparison.Ordinal));
    });

    [Fact]
    public void A_policy_holds_while_its_kind_moves_from_one_version_to_the_next() => PolicyNode.Run(async node =>
    {
        node.IsSingleton = true;
        node.PutPod("db-0", "app: db");
        node.Apply(Definitions.Replace("v1beta1", "v1alpha2", StringComparison.Ordinal));
        node.Apply(Cluster("Accept").Replace("v1beta1", "v1alpha2", StringComparison.Ordinal));
        await node.UntilAsync(s => s.Rules.Count == 1);
        await node.SettleAsync();

        node.Apply(Definitions);
        node.Api.Api.BreakWatches();
        Assert.NotNull(Condition(node));
        node.Apply(Cluster("Deny"));

        await node.UntilAsync(s => s.Rules.Values.Single().Action == PolicyAction.Deny);
    });

    [Fact]
    public void A_kind_in_an_unknown_version_keeps_its_rules_closes_new_pods_and_is_reported() => PolicyNode.Run(async node =>
    {
        node.PutPod("db-0", "app: db");
        node.Apply(Definitions);
        node.Apply(Cluster("Deny"));
        await node.UntilAsync(s => s.Rules.Count == 1);

        node.Apply(Definitions.Replace("v1beta1", "v9", StringComparison.Ordinal));
        await node.RestartAsync();
        node.PutPod("new", "app: other");
        await node.SettleAsync();
        await node.AddAsync(node.PodRef("new"), "10.244.1.5");

        Assert.Single(node.State.Rules);
        Assert.Equal(["default/new"], node.Closed);
        Assert.Contains(node.Follower.GetStatus().Conditions, c => c.Contains("ClusterNetworkPolicy is served only as v9", StringComparison.Ordinal));
    });

    [Fact]
    public void Each_mistake_in_an_annotation_gets_an_Event() => PolicyNode.Run(async node =>
    {
        node.IsSingleton = true;
        foreach (var entry in (string[])["first.test/443", "second.test/443"])
        {
            node.Apply($$"""
                apiVersion: networking.k8s.io/v1
                kind: NetworkPolicy
                metadata: {name: names, namespace: default, annotations: {fabric.cni.dev/egress-domains: {{entry}} } }
                spec: {podSelector: {}, policyTypes: [Egress]}
                """);
            await node.SettleAsync();
            Assert.Contains(await EventsAsync(node), e => e.Message!.Contains(entry, StringComparison.Ordinal));
        }
    });

    private static string Cluster(string action) => $$$"""
        apiVersion: policy.networking.k8s.io/v1beta1
        kind: ClusterNetworkPolicy
        metadata: {name: top}
        spec: {tier: Admin, priority: 10, subject: {namespaces: {}}, ingress: [{name: all, action: {{{action}}}, from: [{namespaces: {}}]}]}
        """;

    private static JsonNode? Condition(PolicyNode node) =>
        node.Api.Api.State.Get(node.Api.Api.State.Find("policy.networking.k8s.io", "v1beta1", "clusternetworkpolicies")!, null, "top")["status"]?["conditions"]?.AsArray()
            .SingleOrDefault(c => c!["type"]!.ToString() == "fabric.cni.dev/Accepted");

    private static async Task<ImmutableArray<EventObject>> EventsAsync(PolicyNode node) =>
        (await new SimulatedKubernetesApi(node.Api.Api.State).ListAsync(EventObject.Resource, ObjectQuery.All, 0, null, null, default)).Items;
}
