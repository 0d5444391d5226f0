using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.WhatIf;
using Fabric.WhatIf.Agent;
using static Fabric.Node.Tests.WhatIf.Yaml;

namespace Fabric.Node.Tests.WhatIf;

/// <summary><c>policy test</c> in a cluster with a web server, a job, and a database, which their connections go to.</summary>
[Trait("Feature", "what-if")]
public sealed class PolicyTestTests
{
    private static readonly string s_allowance = Yaml.Policy("db", "app: db", From("app: web", 5432)),
        s_defaultDeny = Yaml.Policy("default-deny", "", "policyTypes: [Ingress]");

    private readonly ChangeLab _lab = new();

    public PolicyTestTests()
    {
        _lab.AddPod("web", "app=web");
        _lab.AddPod("job", "app=job");
        _lab.AddPod("db", "app=db", ChangeLab.NodeB);
    }

    [Fact]
    public async Task It_says_whom_a_policy_would_cut_off_who_decides_and_what_to_change()
    {
        var answer = await RecordUsual().TestAsync(s_allowance);

        Assert.Equal(["shop/job → shop/db tcp/5432", "shop/web → shop/db tcp/22"], Sorted(answer.Cut));
        Assert.All(answer.Cut,
            c => Assert.Equal(("no rule of NetworkPolicy shop/db allows it", "NetworkPolicy shop/db"), (c.Reason, $"{Assert.Single(c.Policies)}")));
        Assert.Contains("add this ingress rule to a NetworkPolicy that selects only the workload of pod shop/db: "
            + """{from: [{podSelector: {matchLabels: {"app": "web"}}}], ports: [{protocol: TCP, port: 22}]}""", answer.Cut.Select(c => c.Remedy));
        Assert.Empty(answer.Allowed);
        Assert.Equal((1, 3, true), (Assert.Single(answer.Policies).Pods, answer.Connections, answer.IsComplete));
    }

    [Fact]
    public async Task A_cluster_wide_policy_names_the_rule_that_denies()
    {
        var answer = await RecordUsual().TestAsync("""
            { "apiVersion": "policy.networking.k8s.io/v1beta1", "kind": "ClusterNetworkPolicy", "metadata": { "name": "no-ssh" }, "spec": {
              "tier": "Admin", "priority": 10, "subject": { "namespaces": {} },
              "ingress": [{ "action": "Deny", "from": [{ "namespaces": {} }], "protocols": [{ "tcp": { "destinationPort": { "number": 22 } } }] }] } }
            """);

        var cut = Assert.Single(answer.Cut);
        Assert.Equal(("shop/web → shop/db tcp/22", "denied by ClusterNetworkPolicy no-ssh, ingress[0]", "ingress[0]"), (Text(cut), cut.Reason, cut.Rule));
        Assert.Equal(3, answer.Policies[0].Pods);
    }

    [Fact]
    public async Task A_policy_for_further_networks_is_about_the_connections_there()
    {
        _lab.Api.LoadText("""
            apiVersion: k8s.cni.cncf.io/v1
            kind: NetworkAttachmentDefinition
            metadata: { name: lan, namespace: shop }
            spec: { config: '{"type": "fabric-cni", "network": "blue"}' }
            """);
        var blue = new NetworkName("blue");
        _lab.Record(new TrafficFlow(Attached("desk", "192.168.7.31"), Attached("ldap", "192.168.7.30"), PortRange.Tcp, 389) { Network = blue });

        var answer = await _lab.Connect("desk", "ldap", 389).TestAsync("""
            { "apiVersion": "k8s.cni.cncf.io/v1beta1", "kind": "MultiNetworkPolicy",
              "metadata": { "name": "quiet", "annotations": { "k8s.v1.cni.cncf.io/policy-for": "lan" } },
              "spec": { "podSelector": {}, "policyTypes": ["Ingress"] } }
            """);

        var cut = Assert.Single(answer.Cut);
        Assert.Equal((blue, "shop/desk → shop/ldap tcp/389", "no rule of MultiNetworkPolicy shop/quiet allows it"),
            (cut.Network!.Value, Text(cut), cut.Reason));

        TrafficEnd Attached(string name, string address) => _lab.AddPod(name, $"app={name}",
            extra: $$""", annotations: {k8s.v1.cni.cncf.io/network-status: '[{"name": "shop/lan", "ips": ["{{address}}"]}]'}""") with
                { Address = IpAddress.Parse(address) };
    }

    [Fact]
    public async Task What_the_cluster_has_counts_and_a_changed_policy_replaces_its_former_self()
    {
        var answer = await RecordUsual().Install(s_defaultDeny).TestAsync(s_allowance);

        Assert.Empty(answer.Cut);
        Assert.Equal(["shop/web → shop/db tcp/5432"], answer.Allowed.Select(Text));
        Assert.Equal("now: no rule of NetworkPolicy shop/default-deny allows it", answer.Allowed[0].Reason);
        Assert.Equal(3, (await _lab.TestAsync(Yaml.Policy("default-deny", "app: job", ""))).Allowed.Length);
    }

    [Theory]
    [InlineData("default-deny")]
    [InlineData("shop/default-deny")]
    [InlineData("NetworkPolicy/shop/default-deny")]
    public async Task A_policy_that_would_be_deleted_no_longer_counts(string name)
    {
        var answer = await RecordUsual().Install(s_defaultDeny).TestAsync("", name);

        Assert.Equal(3, answer.Allowed.Length);
        Assert.Equal([("NetworkPolicy shop/default-deny", true, 3)], answer.Policies.Select(p => ($"{p.Policy}", p.Deleted, p.Pods)));
        Assert.Equal(["shop/db ingress", "shop/job ingress", "shop/web ingress"], answer.Opened.Select(o => $"{o.Pod} {EnumNames.Of(o.Direction)}"));
    }

    [Fact]
    public async Task A_policy_to_delete_that_does_not_exist_is_refused()
    {
        var unknown = await Assert.ThrowsAsync<WhatIfException>(() => _lab.TestAsync("", "none"));

        Assert.Equal(("delete", "none"), (unknown.Parameter, unknown.Value));
    }

    [Fact]
    public async Task A_policy_in_audit_mode_is_tested_as_enforced()
    {
        var audited = Yaml.Policy("db", "app: db", From("app: web", 5432), "annotations: {fabric.cni.dev/audit: 'true'}");

        Assert.Equal(2, (await RecordUsual().Install(audited).TestAsync(audited)).Cut.Length);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_pod_that_is_gone_keeps_its_labels_when_another_pod_gets_its_address(bool isNamedInRecord)
    {
        var report = _lab.AddPod("report", "app=report", host: 40);
        _lab.Record(new TrafficFlow(isNamedInRecord ? report : new(report.Address, TrafficEndKind.Pod, report.Node), _lab.Pod("db"), PortRange.Tcp, 5432));
        _lab.DeletePod(report);
        _lab.Pass(TimeSpan.FromMinutes(1));
        _lab.AddPod("web-2", "app=web", host: 40);

        var cut = Assert.Single((await _lab.Connect("web-2", "db", 5432).TestAsync(s_allowance)).Cut);

        Assert.Equal(("shop/report (gone) → shop/db tcp/5432", false), (Text(cut), cut.Open));
    }

    [Fact]
    public async Task Clients_that_are_not_pods_are_listed_by_address_and_an_unknown_pod_is_undecided()
    {
        foreach (var (address, kind) in new[] { ("10.244.1.2", TrafficEndKind.Node), ("10.244.1.42", TrafficEndKind.Pod) })
            _lab.Record(new TrafficFlow(new TrafficEnd(IpAddress.Parse(address), kind, new NodeName(ChangeLab.NodeA)), _lab.Pod("db"), PortRange.Tcp, 5432));

        var answer = await _lab.Record(new TrafficFlow(_lab.Outside(7), _lab.Pod("db"), PortRange.Tcp, 5432)).TestAsync(s_allowance);

        Assert.Equal(["10.244.1.2 → shop/db tcp/5432", "198.51.100.7 → shop/db tcp/5432"], Sorted(answer.Cut));
        Assert.StartsWith("no node has a record of the pod that had 10.244.1.42", Assert.Single(answer.Undecided!.Value).Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("edge", "edge", "during the rollout, no rule")]
    [InlineData("edge", "front", "no rule")]
    public async Task The_new_labels_of_a_workload_in_the_same_files_count(string label, string admitted, string reason)
    {
        _lab.Install(Workload("cart", "tier: front") + Yaml.Policy("db", "app: db", From("tier: front", 5432))).Connect("cart", "db", 5432);

        var answer = await _lab.TestAsync(Workload("cart", $"tier: {label}") + Yaml.Policy("db", "app: db", From($"tier: {admitted}", 5432)));

        Assert.StartsWith(reason, Assert.Single(answer.Cut).Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_egress_policy_that_forgets_the_API_server_would_cut_pods_off_from_it()
    {
        _lab.Install(Yaml.Service("kubernetes", "", "{port: 443}") + """
            ---
            apiVersion: discovery.k8s.io/v1
            kind: EndpointSlice
            metadata: { name: kubernetes, labels: { kubernetes.io/service-name: kubernetes } }
            addressType: IPv4
            endpoints: [{ addresses: [172.18.0.2] }]
            ports: [{ port: 6443 }]
            """);
        var clusterIp = new TrafficEnd(IpAddress.Parse(_lab.Get("shop/kubernetes").Spec!.ClusterIP), TrafficEndKind.External);
        RecordUsual().Record(new TrafficFlow(_lab.Pod("web"), clusterIp, PortRange.Tcp, 443) { Service = new TrafficService(null, clusterIp.Address, 443) });

        Assert.Equal([$"shop/web → {clusterIp} tcp/443"], Sorted((await _lab.TestAsync(Egress("10.244.0.0/16", "{port: 5432}, {port: 22}"))).Cut));
        Assert.Equal(["shop/web → shop/db tcp/22", "shop/web → shop/db tcp/5432"], Sorted((await _lab.TestAsync(Egress("172.18.0.2/32", "{port: 6443}"))).Cut));

        static string Egress(string block, string ports) =>
            Yaml.Policy("out", "app: web", $"policyTypes: [Egress], egress: [{{to: [{{ipBlock: {{cidr: {block}}}}}], ports: [{ports}]}}]");
    }

    [Fact]
    public async Task A_silent_node_is_named_and_the_other_ends_node_still_has_the_connection()
    {
        _lab.Supply = node => node.Node.Value == ChangeLab.NodeA ? NodeRequests.None(node.Node, _lab.Now, "it sleeps") : node;

        var answer = await RecordUsual().TestAsync(s_allowance);

        Assert.Equal((2, false), (answer.Cut.Length, answer.IsComplete));
        Assert.Equal(["node-b"], answer.Nodes.Select(n => n.Value));
        Assert.Equal(["node-a: it sleeps"], answer.FailedAgents.Select(s => $"{s.Node}: {s.Error}"));
    }

    [Fact]
    public async Task Omitted_connections_and_departed_nodes_make_it_incomplete()
    {
        _lab.Supply = node => node with { Omitted = 1 };
        Assert.False((await _lab.TestAsync(s_allowance)).IsComplete);

        (_lab.Supply, _lab.Departed) = (node => node, [new NodeName("node-c")]);
        Assert.False((await _lab.TestAsync(s_allowance)).IsComplete);
    }

    [Fact]
    public async Task Each_remedy_allows_its_own_connection_and_no_other()
    {
        RecordUsual().Connect("job", "db", 22);
        foreach (var (host, protocol) in new[] { (1, PortRange.Tcp), (2, PortRange.Tcp), (1, PortRange.Udp) })
            _lab.Record(new TrafficFlow(_lab.Outside(host), _lab.Pod("db"), protocol, 5432));
        var cut = (await _lab.TestAsync(s_defaultDeny)).Cut;
        Assert.Equal(7, cut.Length);
        foreach (var connection in cut)
        {
            var remedied = await _lab.TestAsync(s_defaultDeny + Yaml.Policy("remedy", "app: db", $"ingress: [{connection.Remedy!.Split(": ", 2)[1]}]"));
            Assert.Equal([Text(connection)], cut.Select(Text).Except(remedied.Cut.Select(Text)));
        }
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 0)]
    public async Task A_client_that_has_stopped_using_a_name_is_cut_if_all_names_are_recorded(bool recordsAll, int cuts)
    {
        var start = _lab.Now;
        _lab.Supply = node => node with { AllAnswersSince = recordsAll ? start : null };
        _lab.Record(new TrafficFlow(_lab.Pod("web"), _lab.Outside(1) with { Domain = "a.test" }, PortRange.Tcp, 443), isOpen: false);
        _lab.Pass(TimeSpan.FromMinutes(1));
        _lab.Record(new TrafficFlow(_lab.Pod("web"), _lab.Outside(1), PortRange.Tcp, 443), isOpen: false);

        var answer = await _lab.TestAsync(
            Yaml.Policy("names", "", "policyTypes: [Egress], egress: [{ports: [{port: 53}]}]", "annotations: {fabric.cni.dev/egress-domains: 'a.test:443'}"));

        Assert.Equal(cuts, answer.Cut.Length);
    }

    [Theory]
    [InlineData(null, null, 443, false, "undecided: to record the names")]
    [InlineData(null, null, 443, true, "cut: to record the names")]
    [InlineData(null, null, 80, false, "cut: add this egress rule")]
    [InlineData("b.test", null, 443, false, "cut: add b.test:443 to the annotation")]
    [InlineData("a.test", "b.test", 443, false, "undecided: add b.test:443 to the annotation")]
    public async Task It_says_where_the_records_do_not_tell_the_name(string? name, string? other, ushort port, bool isOpen, string expected)
    {
        _lab.Record(new TrafficFlow(_lab.Pod("web"), _lab.Outside(1) with { Domain = name, OtherDomains = other }, PortRange.Tcp, port), isOpen);

        var answer = await _lab.TestAsync(
            Yaml.Policy("names", "", "policyTypes: [Egress], egress: [{ports: [{port: 53}]}]", "annotations: {fabric.cni.dev/egress-domains: 'a.test:443'}"));

        var results = answer.Cut.Select(c => $"cut: {c.Remedy}").Concat((answer.Undecided ?? []).Select(c => $"undecided: {c.Remedy}"));
        Assert.StartsWith(expected, Assert.Single(results), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("192.0.2.1", 30080)]
    [InlineData("192.0.2.50", 80)]
    public async Task A_rule_for_the_endpoint_is_enough_at_a_node_port_and_an_external_IP(string address, ushort port)
    {
        var lab = CallAt(address, port);

        Assert.Empty((await lab.TestAsync(AllowEgressTo("db"))).Cut);
        Assert.Equal("shop/web → shop/db tcp/5432", Text(Assert.Single((await lab.TestAsync(AllowEgressTo("cache"))).Cut)));

        static string AllowEgressTo(string app) =>
            Yaml.Policy("out", "", $"policyTypes: [Egress], egress: [{{to: [{{podSelector: {{matchLabels: {{app: {app}}}}}}}]}}]");
    }

    [Fact]
    public async Task A_Deny_rule_for_the_nodes_does_not_cut_a_pod_behind_a_node_port()
    {
        var answer = await CallAt("192.0.2.1", 30080).TestAsync("""
            { "apiVersion": "policy.networking.k8s.io/v1beta1", "kind": "ClusterNetworkPolicy", "metadata": { "name": "no-nodes" }, "spec": {
              "tier": "Admin", "priority": 10, "subject": { "namespaces": {} },
              "egress": [{ "action": "Deny", "to": [{ "networks": ["192.0.2.0/24"] }] }] } }
            """);

        Assert.Empty(answer.Cut);
    }

    private static string Text(TestedConnection c) => $"{c.Source} → {c.Target} {c.Service}";

    private static IEnumerable<string> Sorted(IEnumerable<TestedConnection> connections) => connections.Select(Text).Order(StringComparer.Ordinal);

    private ChangeLab RecordUsual() => _lab.Connect("web", "db", 5432).Connect("job", "db", 5432, isOpen: false).Connect("web", "db", 22, isOpen: false);

    private ChangeLab CallAt(string address, ushort port) => _lab
        .Install(Yaml.Service("db", "app: db", "{port: 80, targetPort: 5432, nodePort: 30080}",
            "type: NodePort, externalIPs: [192.0.2.50], externalTrafficPolicy: Local"))
        .Record(new TrafficFlow(_lab.Pod("web"), _lab.Pod("db"), PortRange.Tcp,
            5432) { Service = new TrafficService("shop/db", IpAddress.Parse(address), port) });
}
