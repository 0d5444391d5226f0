using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.Node.Tests.Policies;

/// <summary>A cluster with a web server, a job and a database, which all connections in these tests go to.</summary>
[Trait("Feature", "policies")]
public sealed class PolicyDryRunTests : IAsyncLifetime
{
    private const string Allowance = """
        { "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": { "name": "db" }, "spec": {
          "podSelector": { "matchLabels": { "app": "db" } },
          "ingress": [{ "from": [{ "podSelector": { "matchLabels": { "app": "web" } } }], "ports": [{ "port": 5432 }] }] } }
        """;

    private const string NodeAddress = "192.0.2.1";

    private const string DefaultDeny = """
        { "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": { "name": "default-deny" }, "spec": {
          "podSelector": {}, "policyTypes": ["Ingress"] } }
        """;

    private static readonly DateTimeOffset s_start = TimeProvider.System.GetUtcNow().AddHours(1);

    private readonly ApiState _api = ApiState.Start(TimeProvider.System);
    private readonly List<RecordedConnection> _seen = [Seen("10.244.1.11"), Seen("10.244.1.12", isOpen: false), Seen("10.244.1.11", 22, isOpen: false)];
    private readonly List<RecordedPod> _remembered = [];

    public async Task InitializeAsync()
    {
        _api.LoadText("apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}\n");
        foreach (var (name, host) in new[] { ("web", 11), ("job", 12), ("db", 20) })
            await PutPodAsync(name, host);
    }

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task It_says_whom_a_policy_would_cut_off_who_decides_and_what_to_change()
    {
        var answer = await TestAsync([Allowance]);

        Assert.Equal(["shop/job → shop/db tcp/5432", "shop/web → shop/db tcp/22"], answer.Cut.Select(Text).Order(StringComparer.Ordinal));
        Assert.All(answer.Cut, c => Assert.Equal(("no rule of NetworkPolicy shop/db allows it", "NetworkPolicy shop/db"), (c.Reason, $"{Assert.Single(c.Policies)}")));
        Assert.Contains("add this ingress rule to a NetworkPolicy that selects only the workload of pod shop/db: "
            + """{from: [{podSelector: {matchLabels: {"app": "web"}}}], ports: [{protocol: TCP, port: 22}]}""", answer.Cut.Select(c => c.Remedy));
        Assert.Empty(answer.Allowed);
        Assert.Equal((1, 3, s_start), (Assert.Single(answer.Policies).Pods, answer.Connections, answer.Since));
    }

    [Fact]
    public async Task A_cluster_wide_policy_names_the_rule_that_denies()
    {
        var answer = await TestAsync(["""
            { "apiVersion": "policy.networking.k8s.io/v1alpha2", "kind": "ClusterNetworkPolicy", "metadata": { "name": "no-ssh" }, "spec": {
              "tier": "Admin", "priority": 10, "subject": { "namespaces": {} },
              "ingress": [{ "action": "Deny", "from": [{ "namespaces": {} }], "protocols": [{ "tcp": { "destinationPort": { "number": 22 } } }] }] } }
            """]);

        var cut = Assert.Single(answer.Cut);
        Assert.Equal(("shop/web → shop/db tcp/22", "denied by ClusterNetworkPolicy no-ssh, ingress[0]", "ingress[0]"), (Text(cut), cut.Reason, cut.Rule));
        Assert.Equal(3, answer.Policies[0].Pods);
    }

    [Fact]
    public async Task A_policy_for_further_networks_is_about_the_connections_there()
    {
        _api.LoadText("""
            apiVersion: apiextensions.k8s.io/v1
            kind: CustomResourceDefinition
            metadata: { name: network-attachment-definitions.k8s.cni.cncf.io }
            spec:
              group: k8s.cni.cncf.io
              scope: Namespaced
              names: { kind: NetworkAttachmentDefinition, plural: network-attachment-definitions, singular: network-attachment-definition }
              versions: [{ name: v1, served: true, storage: true, schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } } }]
            """);
        _api.LoadText("""
            apiVersion: k8s.cni.cncf.io/v1
            kind: NetworkAttachmentDefinition
            metadata: { name: lan, namespace: shop }
            spec: { config: '{"type": "fabric-cni", "network": "blue"}' }
            """);
        await PutPodAsync("ldap", 30, """[{"name": "shop/lan", "interface": "net1", "ips": ["192.168.7.30"]}]""");
        await PutPodAsync("desk", 31, """[{"name": "shop/lan", "interface": "net1", "ips": ["192.168.7.31"]}]""");
        var blue = new NetworkName("blue");
        _seen.Add(new RecordedConnection(blue, IpAddress.Parse("192.168.7.31"), IpAddress.Parse("192.168.7.30"), PortRange.Tcp, 389, s_start, s_start, true));
        _seen.Add(new RecordedConnection(null, IpAddress.Parse("10.244.1.31"), IpAddress.Parse("10.244.1.30"), PortRange.Tcp, 389, s_start, s_start, true));

        var answer = await TestAsync(["""
            { "apiVersion": "k8s.cni.cncf.io/v1beta1", "kind": "MultiNetworkPolicy",
              "metadata": { "name": "quiet", "annotations": { "k8s.v1.cni.cncf.io/policy-for": "lan" } },
              "spec": { "podSelector": {}, "policyTypes": ["Ingress"] } }
            """]);

        var cut = Assert.Single(answer.Cut);
        Assert.Equal((blue, "shop/desk → shop/ldap tcp/389", "no rule of MultiNetworkPolicy shop/quiet allows it"), (cut.Network!.Value, Text(cut), cut.Reason));
    }

    [Fact]
    public async Task What_the_cluster_has_counts_and_a_changed_policy_replaces_its_former_self()
    {
        _api.LoadText(DefaultDeny, "shop");

        var answer = await TestAsync([Allowance]);

        Assert.Empty(answer.Cut);
        Assert.Equal(["shop/web → shop/db tcp/5432"], answer.Allowed.Select(Text));
        Assert.Equal("now: no rule of NetworkPolicy shop/default-deny allows it", answer.Allowed[0].Reason);
        Assert.Equal(["shop/web → shop/db tcp/22", "shop/web → shop/db tcp/5432"],
            (await TestAsync([DefaultDeny.Replace("{}", """{ "matchLabels": { "app": "job" } }""", StringComparison.Ordinal)])).Allowed
                .Where(c => c.Source == "shop/web").Select(Text).Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("default-deny")]
    [InlineData("shop/default-deny")]
    [InlineData("NetworkPolicy/shop/default-deny")]
    public async Task A_policy_that_would_be_deleted_no_longer_counts(string name)
    {
        _api.LoadText(DefaultDeny, "shop");

        var answer = await TestAsync([], name);

        Assert.Equal(3, answer.Allowed.Length);
        Assert.Equal([("NetworkPolicy shop/default-deny", true, 3)], answer.Policies.Select(p => ($"{p.Policy}", p.Deleted, p.Pods)));
        Assert.Equal(["shop/db ingress", "shop/job ingress", "shop/web ingress"], answer.Opened.Select(o => $"{o.Pod} {(o.Direction == PolicyDirection.Ingress ? "ingress" : "egress")}"));
    }

    [Fact]
    public async Task A_policy_to_delete_that_does_not_exist_is_refused()
    {
        var unknown = await Assert.ThrowsAsync<PolicyDryRunException>(() => TestAsync([], "none"));

        Assert.Equal(("delete", "none"), (unknown.Parameter, unknown.Value));
    }

    [Fact]
    public async Task A_pod_that_is_gone_is_judged_by_the_labels_that_it_had()
    {
        _seen.Add(Seen("10.244.1.40"));
        _seen.Add(Seen("10.244.1.41"));
        // Nobody remembers this one, so nobody can say what it was.
        _seen.Add(Seen("10.244.1.42"));
        // A node's own address, and one from outside.
        _seen.Add(Seen("10.244.3.2"));
        _seen.Add(Seen("198.51.100.7"));
        Remember("web-old", "web", 40);
        Remember("report", "report", 41);
        // Its address is the job's now.
        Remember("former", "web", 12);

        var answer = await TestAsync([Allowance]);

        Assert.Equal(["10.244.3.2 → shop/db tcp/5432", "198.51.100.7 → shop/db tcp/5432", "shop/job → shop/db tcp/5432",
            "shop/report (gone) → shop/db tcp/5432", "shop/web → shop/db tcp/22"],
            answer.Cut.Select(Text).Order(StringComparer.Ordinal));
        Assert.False(answer.Cut.Single(c => c.Source == "shop/report (gone)").Open);
    }

    [Fact]
    public async Task A_connection_is_that_of_the_pod_which_has_the_address_now()
    {
        // The API still has the job's address as that of the web server, whose object a finalizer keeps.
        await PutPodAsync("web-old", 12);
        await new SimulatedKubernetesApi(_api).DeleteAsync(PodObject.Resource, "shop", "web-old", null, default);
        // Its node has already given it to this one, of which the API has no address.
        await PutPodAsync("cart", 50);
        await new SimulatedKubernetesApi(_api).DeleteAsync(PodObject.Resource, "shop", "cart", null, default);
        _api.LoadText("""
            apiVersion: v1
            kind: Pod
            metadata: { name: bill, namespace: shop, labels: { app: bill } }
            spec: { nodeName: node-c, containers: [{ name: main, image: none }] }
            """);
        Remember("bill", "bill", 50);
        _seen.Add(Seen("10.244.1.50"));

        Assert.Equal(["shop/bill → shop/db tcp/5432", "shop/job → shop/db tcp/5432", "shop/web → shop/db tcp/22"],
            (await TestAsync([Allowance])).Cut.Select(Text).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task An_egress_policy_that_forgets_the_API_server_would_cut_pods_off_from_it()
    {
        foreach (var (name, address, endpoint, port) in new[] { ("kubernetes", "10.96.0.1", "172.18.0.2", 6443), ("dns", "10.96.0.10", "10.244.1.20", 5353) })
        {
            _api.LoadText($$"""
                apiVersion: v1
                kind: Service
                metadata: { name: {{name}}, namespace: shop }
                spec: { clusterIPs: [{{address}}], ports: [{ port: 443 }] }
                ---
                apiVersion: discovery.k8s.io/v1
                kind: EndpointSlice
                metadata: { name: {{name}}-1, namespace: shop, labels: { kubernetes.io/service-name: {{name}} } }
                addressType: IPv4
                endpoints: [{ addresses: [{{endpoint}}] }]
                ports: [{ port: {{port}} }]
                """);
            _seen.Add(Seen("10.244.1.11", 443) with { Target = IpAddress.Parse(address) });
        }

        Assert.Equal(["shop/web → 10.96.0.1 tcp/443"], (await TestAsync([Egress("10.244.0.0/16", 5432, 22)])).Cut.Select(Text));
        Assert.Equal(["shop/web → shop/db tcp/22", "shop/web → shop/db tcp/5432"],
            (await TestAsync([Egress("172.18.0.2/32", 6443)])).Cut.Select(Text).Order(StringComparer.Ordinal));

        static string Egress(string block, params int[] ports) => $$$"""
            { "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": { "name": "out" }, "spec": {
              "podSelector": { "matchLabels": { "app": "web" } }, "policyTypes": ["Egress"],
              "egress": [{ "to": [{ "ipBlock": { "cidr": "{{{block}}}" } }], "ports": [{{{string.Join(", ", ports.Select(p => $"{{ \"port\": {p} }}"))}}}] }] } }
            """;
    }

    [Fact]
    public async Task What_two_nodes_have_seen_is_one_connection_and_a_silent_one_is_named()
    {
        var answer = await TestAsync([Allowance]);

        Assert.Equal(2, answer.Cut.Length);
        Assert.Equal(["node-a", "node-b"], answer.Nodes.Select(n => n.Value));
        // No pod runs on node-d.
        Assert.Equal(["node-c: it sleeps"], answer.FailedAgents.Select(s => $"{s.Node}: {s.Error}"));
    }

    [Fact]
    public async Task Each_remedy_allows_its_own_connection_and_no_other()
    {
        _seen.AddRange([Seen("10.244.1.12", 22), Seen("192.0.2.1"), Seen("192.0.2.2"), Seen("192.0.2.1") with { Protocol = PortRange.Udp }]);
        var cut = (await TestAsync([DefaultDeny])).Cut;
        Assert.Equal(7, cut.Length);
        foreach (var connection in cut)
        {
            _api.LoadText($$"""
                {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: remedy, namespace: shop},
                 spec: {podSelector: {matchLabels: {app: db} }, ingress: [{{connection.Remedy!.Split(": ", 2)[1]}}]} }
                """);
            var denied = (await TestAsync([], "remedy")).Allowed;
            Assert.Equal([Text(connection)], cut.Select(Text).Except(denied.Select(Text)));
        }
    }

    [Theory]
    [InlineData("", 443, false, "undecided: to record the names")]
    [InlineData("", 443, true, "cut: to record the names")]
    [InlineData("", 80, false, "cut: add this egress rule")]
    [InlineData("b.test", 443, false, "cut: add b.test:443 to the annotation")]
    [InlineData("a.test b.test", 443, false, "undecided: add b.test:443 to the annotation")]
    public async Task It_says_where_the_records_do_not_tell_the_name(string names, ushort port, bool isOpen, string expected)
    {
        ImmutableArray<string>? domains = names.Length == 0 ? null : [.. names.Split(' ')];
        _seen.Clear();
        _seen.Add(Seen("10.244.1.11", port, isOpen) with { Target = IpAddress.Parse("192.0.2.1"), Domains = domains, QueriedNames = domains });

        var answer = await TestAsync(["""
            { "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
              "metadata": { "name": "names", "annotations": { "fabric.cni.dev/egress-domains": "a.test:443" } },
              "spec": { "podSelector": {}, "policyTypes": ["Egress"], "egress": [{ "ports": [{ "port": 53 }] }] } }
            """]);

        var results = answer.Cut.Select(c => $"cut: {c.Remedy}").Concat((answer.Undecided ?? []).Select(c => $"undecided: {c.Remedy}"));
        Assert.StartsWith(expected, Assert.Single(results), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("10.96.0.9", false)]
    [InlineData(NodeAddress, false)]
    [InlineData("192.0.2.50", true)]
    public async Task With_kube_proxy_an_external_IP_needs_a_rule_beside_its_endpoint(string address, bool isCut)
    {
        _seen.Clear();
        _seen.Add(Seen("10.244.1.11") with { HostServices = [new PolicyPeer(Cidr.Parse($"{address}/32"), new PortRange(PortRange.Tcp, 80))] });

        var answer = await TestAsync(["""
            { "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": { "name": "to-db" },
              "spec": { "podSelector": {}, "policyTypes": ["Egress"], "egress": [{ "to": [{ "podSelector": { "matchLabels": { "app": "db" } } }] }] } }
            """]);

        Assert.Equal(isCut ? ["""{to: [{ipBlock: {cidr: "192.0.2.50/32"}}], ports: [{protocol: TCP, port: 80}]}"""] : [],
            answer.Cut.Select(cut => cut.Remedy!.Split("shop/web: ")[1]));
    }

    [Fact]
    public async Task A_cluster_wide_policy_cuts_a_Service_at_the_address_of_the_pods_own_node()
    {
        _seen.Clear();
        _seen.Add(Seen("10.244.1.11") with { HostServices = [new PolicyPeer(Cidr.Parse($"{NodeAddress}/32"), new PortRange(PortRange.Tcp, 80))] });

        var answer = await TestAsync(["""
            { "apiVersion": "policy.networking.k8s.io/v1alpha2", "kind": "ClusterNetworkPolicy", "metadata": { "name": "no-nodes" }, "spec": {
              "tier": "Admin", "priority": 10, "subject": { "namespaces": {} },
              "egress": [{ "action": "Deny", "to": [{ "networks": ["192.0.2.0/24"] }] }] } }
            """]);

        Assert.Equal("denied by ClusterNetworkPolicy no-nodes, egress[0]", Assert.Single(answer.Cut).Reason);
    }

    private async Task<PolicyTestResult> TestAsync(string[] policies, params string[] deleted)
    {
        var api = new SimulatedKubernetesApi(_api);
        var followed = new WatchedPolicyObjects(
            [.. (await api.ListAsync(NetworkPolicyObject.Resource, ObjectQuery.All, 0, null, null, default)).Items.Select(PolicyReader.Read)],
            ImmutableSortedDictionary<string, ImmutableSortedDictionary<string, string>>.Empty.Add("shop", ImmutableSortedDictionary<string, string>.Empty),
                null);
        ConnectionsResult Node(string name) => new(s_start, new NodeName(name), s_start, null, 0, [.. _remembered], [.. _seen]);
        var all = new ClusterRecords([Node("node-a"), Node("node-b")], [new(new NodeName("node-c"), "it sleeps"), new(new NodeName("node-d"), "it sleeps")],
            [Cidr.Parse("10.244.0.0/16")], [IpAddress.Parse("10.244.3.2")])
        {
            ServiceCidrs = [Cidr.Parse("10.96.0.0/12")],
            NodeAddresses = ImmutableDictionary<NodeName, ImmutableArray<IpAddress>>.Empty.Add(new NodeName("node-a"), [IpAddress.Parse(NodeAddress)]),
        };
        var trials = new PolicyDryRun(
            api, new NodeName("node-a"), () => Task.FromResult<WatchedPolicyObjects?>(followed), (_, _) => Task.FromResult(all), TimeProvider.System);
        return await trials.TestAsync([.. policies.Select(p => PolicyManifest.Read(JsonDocument.Parse(p).RootElement, "shop")!)], [.. deleted], "shop", null,
            default);
    }

    private async Task PutPodAsync(string name, int host, string networks = "[]")
    {
        _api.LoadText($$"""
            apiVersion: v1
            kind: Pod
            metadata: { name: {{name}}, namespace: shop, labels: { app: {{name}} }, annotations: { k8s.v1.cni.cncf.io/network-status: '{{networks}}' } }
            spec: { nodeName: node-c, containers: [{ name: main, image: none }] }
            """);
        await new SimulatedKubernetesApi(_api).PatchAsync(PodObject.Resource, "shop", name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(
            $$"""{ "status": { "phase": "Running", "podIPs": [{ "ip": "10.244.1.{{host}}" }] } }""")), "status", default);
    }

    private void Remember(string name, string app, int host) => _remembered.Add(new RecordedPod(
        "shop", name, ImmutableSortedDictionary<string, string>.Empty.Add("app", app), [IpAddress.Parse($"10.244.1.{host}")],
        ImmutableSortedDictionary<string, ImmutableArray<IpAddress>>.Empty, [], s_start, s_start));

    private static RecordedConnection Seen(string source, ushort port = 5432, bool isOpen = true) =>
        new(null, IpAddress.Parse(source), IpAddress.Parse("10.244.1.20"), PortRange.Tcp, port, s_start, s_start, isOpen);

    private static string Text(TestedConnection c) => $"{c.Source} → {c.Target} {c.Service}";
}
