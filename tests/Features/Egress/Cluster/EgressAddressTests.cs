using Fabric.Actors;
using Fabric.Egress.Agent;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;

namespace Fabric.Cluster.Tests;

/// <summary>What becomes of EgressAddress objects, on an API with the API server's own rules.</summary>
[Trait("Feature", "egress")]
public sealed class EgressAddressTests
{
    private static readonly TimeSpan While = TimeSpan.FromMinutes(1);

    [Fact]
    public void An_object_gets_an_address_and_a_number_and_all_nodes_learn_whom_it_selects() => Play(async (world, api) =>
    {
        api.Pool("public", "192.0.2.0/29");
        api.Egress("billing", "namespaceSelector: {matchLabels: {team: a}}, podSelector: {matchExpressions: [{key: app, operator: NotIn, values: [x, y]}]}");
        await world.Until(() => api.SaysOfEgress("billing") == "192.0.2.1 at node-0000 True Serves: its pods' egress IP is 192.0.2.1");
        Assert.Equal("EgressAddress billing has number 1 and selects pods app notin (x,y) in namespaces team=a", await DescribeAsync(world));
        Assert.Equal("1 used 5 free True Serves: it assigns addresses", api.Says("public"));
        api.DeleteEgress("billing");
        await world.Until(() => api.Says("public").StartsWith("0 used", StringComparison.Ordinal));
        Assert.Equal("", await DescribeAsync(world));
        Assert.Empty(world.Troubles);
        Assert.Empty(api.Events());
    });

    [Theory]
    [InlineData("podSelector: {}", "Invalid: spec.namespaceSelector is missing: write {} for the pods of all namespaces")]
    [InlineData("namespaceSelector: {}, addresses: [192.0.2]", "Invalid: spec.addresses[0] must be an address, not '192.0.2'")]
    [InlineData("namespaceSelector: {}, addresses: [192.0.2.1, 192.0.2.2]", "Invalid: spec.addresses must have at most one IPv4 address, not 192.0.2.1 and 192.0.2.2")]
    [InlineData("namespaceSelector: {matchExpressions: [{key: a, operator: In}]}", "Invalid: spec.namespaceSelector must have values for a with the operator In")]
    [InlineData("namespaceSelector: {}, addresses: [198.51.100.1]",
        "Pending: 198.51.100.1 is in no matching address pool (public: 192.0.2.1-192.0.2.6); its pods can't reach destinations outside the cluster until it has one")]
    public void An_object_that_cannot_serve_says_why_and_costs_no_other(string spec, string reason) => Play(async (world, api) =>
    {
        api.Pool("public", "192.0.2.0/29");
        api.Egress("a", spec);
        api.Egress("b", "namespaceSelector: {}, addresses: [192.0.2.3]");
        await world.Until(() => api.SaysOfEgress("b").StartsWith("192.0.2.3 at node-0000 True", StringComparison.Ordinal));
        Assert.Equal($" at  False {reason}", api.SaysOfEgress("a"));
        await world.Until(() => api.Events().Any(e => e.StartsWith("FabricAddressPending a: ", StringComparison.Ordinal)));
    }, hasSchema: false);

    [Fact]
    public void A_spec_that_becomes_unreadable_changes_nothing_for_the_pods() => Play(async (world, api) =>
    {
        api.Pool("public", "192.0.2.0/29");
        api.Egress("a", "namespaceSelector: {matchLabels: {team: a}}");
        await world.Until(() => api.SaysOfEgress("a").Contains("True Serves", StringComparison.Ordinal));
        api.Egress("a", "namespaceSelector: {matchLabels: {team: 'a b'}}");
        await world.Until(() => api.SaysOfEgress("a").Contains("False Invalid", StringComparison.Ordinal));
        await Task.Delay(While, world.Time);
        Assert.Equal("192.0.2.1 at node-0000 False Invalid: spec.namespaceSelector has 'a b' for team, which is not a valid label value; the previous spec stays in effect",
            api.SaysOfEgress("a"));
        Assert.Equal("EgressAddress a has number 1 and selects pods in namespaces team=a", await DescribeAsync(world));
    }, hasSchema: false);

    [Fact]
    public void A_restored_object_keeps_its_address_whether_it_comes_before_or_after_its_pool() => Play(async (world, api) =>
    {
        api.Egress("early", "namespaceSelector: {}");
        api.ShowEgress("early", "192.0.2.5");
        await world.Until(() => api.SaysOfEgress("early").StartsWith("192.0.2.5 at  False Pending", StringComparison.Ordinal));
        api.Pool("public", "192.0.2.0/29");
        api.Egress("late", "namespaceSelector: {}");
        await world.Until(() => api.SaysOfEgress("late").StartsWith("192.0.2.1 at node-0000 True", StringComparison.Ordinal));

        api.ShowEgress("late", "192.0.2.6");

        await world.Until(() => api.SaysOfEgress("late").StartsWith("192.0.2.6 at node-0000 True", StringComparison.Ordinal));
        Assert.StartsWith("192.0.2.5 at node-0000 True", api.SaysOfEgress("early"), StringComparison.Ordinal);
    });

    [Fact]
    public void A_pool_that_names_one_kind_is_for_that_kind_only() => Play(async (world, api) =>
    {
        api.Pool("services", "192.0.2.1-192.0.2.2", ", serviceSelector: {}");
        api.Pool("gold", "192.0.2.11", ", egressSelector: {matchLabels: {tier: gold}}");
        api.Egress("plain", "namespaceSelector: {}");
        api.Egress("golden", "namespaceSelector: {}", ", labels: {tier: gold}");
        api.Service("web");
        await world.Until(() => api.Shown("web") == "192.0.2.1" && api.SaysOfEgress("golden").StartsWith("192.0.2.11 ", StringComparison.Ordinal));
        Assert.StartsWith(" at  False Pending: no address pool matches it (there are gold, services)", api.SaysOfEgress("plain"), StringComparison.Ordinal);
        api.Pool("both", "192.0.2.21-192.0.2.22");
        await world.Until(() => api.SaysOfEgress("plain").StartsWith("192.0.2.21 ", StringComparison.Ordinal));
    });

    [Fact]
    public void While_no_node_has_the_address_the_status_says_that_the_pods_are_cut_off() => Play(async (world, api) =>
    {
        api.Pool("public", "192.0.2.0/29");
        api.Egress("a", "namespaceSelector: {}");
        await world.Until(() => api.SaysOfEgress("a").StartsWith("192.0.2.1 at node-0000 True", StringComparison.Ordinal));
        await world.DrainAsync(new NodeName("node-0000"), isDrained: true);
        await world.Until(() => api.SaysOfEgress("a")
            == "192.0.2.1 at  False NoNode: no node has 192.0.2.1 now, so its pods' egress traffic of that IP family is dropped");
        await world.DrainAsync(new NodeName("node-0000"), isDrained: false);
        await world.Until(() => api.SaysOfEgress("a").StartsWith("192.0.2.1 at node-0000 True", StringComparison.Ordinal));
    });

    [Fact]
    public void The_exclude_label_stops_LoadBalancer_IPs_and_not_egress_IPs() => Play(async (world, api) =>
    {
        world.NodeObjects!.SetLabels(world.Nodes[0].Name, NodeObservation.ExcludeLabel);
        api.Pool("lan", "192.0.2.100-192.0.2.101");
        api.Service("web");
        await world.Until(async () => (await world.PlacesAsync()).ByAddress.Count == 1);
        api.Egress("billing", "namespaceSelector: {}, addresses: [192.0.2.101]");
        await world.Until(async () => await world.PlaceOfAsync("192.0.2.101") is not null);
        var place = (await world.PlacesAsync()).ByAddress[IpAddress.Parse("192.0.2.100")];
        Assert.Null(place.Node);
        Assert.Contains($"{NodeObservation.ExcludeLabel}, and --ignore-exclude-lb is off", place.Reason, StringComparison.Ordinal);
    }, nodes: new NodeObjects());

    private static async Task<string> DescribeAsync(NetworkWorld world) =>
        string.Join("; ", (await world.ReadAsync(Egresses.Stream)).Objects.Values.Select(o => o.Describe()));

    private static void Play(Func<NetworkWorld, AddressApi, Task> act, bool hasSchema = true, NodeObjects? nodes = null) => SimulatedLoop.Run(async time =>
    {
        var api = new AddressApi(time);
        api.InstallEgresses(hasSchema);
        var world = new NetworkWorld(time)
        {
            NodeObjects = nodes,
            FollowAddresses = (w, term) =>
                new KubernetesAddressObjects(api.Client, new ServiceWatches(api.Client, time, new CallbackLogger(w.Troubles.Add)),
                    [new EgressClaimSource(term, api.Client, new CallbackLogger(w.Troubles.Add))], new NodeName("node-a"),
                    new WorkQueues(time), new CallbackLogger(w.Troubles.Add)),
        };
        world.Start(0);
        await world.Until(() => world.Nodes.All(n => n.Mesh?.Joined.Count == 1));
        await act(world, api);
        await world.StopAsync();
    }, TimeSpan.FromMinutes(30));
}
