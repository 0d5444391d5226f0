using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.WhatIf;
using static Fabric.Node.Tests.WhatIf.Yaml;

namespace Fabric.Node.Tests.WhatIf;

/// <summary>Changes of policies in a cluster with a web server, a job, and a database, which their connections go to.</summary>
[Trait("Feature", "what-if")]
public sealed class PolicyChangeTests
{
    private static readonly string s_allowance = Yaml.Policy("db", "app: db", From("app: web", 5432)),
        s_defaultDeny = Yaml.Policy("default-deny", "", "policyTypes: [Ingress]");

    private readonly ChangeLab _lab = new();

    public PolicyChangeTests()
    {
        _lab.AddPod("web", "app=web");
        _lab.AddPod("job", "app=job");
        _lab.AddPod("db", "app=db", ChangeLab.NodeB);
    }

    [Fact]
    public async Task It_says_whom_a_policy_would_cut_off_who_decides_and_what_to_change()
    {
        var answer = await RecordUsual().PredictAsync(s_allowance);

        Assert.Equal(["shop/job → shop/db tcp/5432", "shop/web → shop/db tcp/22"], Sorted(Cut(answer)));
        Assert.All(Cut(answer), c => Assert.Equal("no rule of NetworkPolicy shop/db allows it", c.Reason));
        Assert.Contains("add this ingress rule to a NetworkPolicy that selects only the workload of pod shop/db: "
            + """{from: [{podSelector: {matchLabels: {"app": "web"}}}], ports: [{protocol: TCP, port: 22}]}""", Cut(answer).Select(c => c.Remedy));
        Assert.Equal((1, 3, 0), (Assert.Single(answer.Changes).Pods, answer.Requests, answer.Missing.Length));
    }

    [Fact]
    public async Task A_cluster_wide_policy_names_the_rule_that_denies()
    {
        var answer = await RecordUsual().PredictAsync("""
            { "apiVersion": "policy.networking.k8s.io/v1beta1", "kind": "ClusterNetworkPolicy", "metadata": { "name": "no-ssh" }, "spec": {
              "tier": "Admin", "priority": 10, "subject": { "namespaces": {} },
              "ingress": [{ "action": "Deny", "from": [{ "namespaces": {} }], "protocols": [{ "tcp": { "destinationPort": { "number": 22 } } }] }] } }
            """);

        var cut = Assert.Single(Cut(answer));
        Assert.Equal(("shop/web → shop/db tcp/22", "denied by ClusterNetworkPolicy no-ssh, ingress[0]"), (Text(cut), cut.Reason));
        Assert.Equal(3, answer.Changes[0].Pods);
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

        var answer = await _lab.Connect("desk", "ldap", 389).PredictAsync("""
            { "apiVersion": "k8s.cni.cncf.io/v1beta1", "kind": "MultiNetworkPolicy",
              "metadata": { "name": "quiet", "annotations": { "k8s.v1.cni.cncf.io/policy-for": "lan" } },
              "spec": { "podSelector": {}, "policyTypes": ["Ingress"] } }
            """);

        var cut = Assert.Single(Cut(answer));
        Assert.Equal((blue, "shop/desk → shop/ldap tcp/389", "no rule of MultiNetworkPolicy shop/quiet allows it"),
            (cut.Network!.Value, Text(cut), cut.Reason));

        TrafficEnd Attached(string name, string address) => _lab.AddPod(name, $"app={name}",
            extra: $$""", annotations: {k8s.v1.cni.cncf.io/network-status: '[{"name": "shop/lan", "ips": ["{{address}}"]}]'}""") with
                { Address = IpAddress.Parse(address) };
    }

    [Fact]
    public async Task The_policies_of_the_cluster_count()
    {
        var answer = await RecordUsual().Install(s_defaultDeny).PredictAsync(s_allowance);

        Assert.Equal(["Opened shop/web → shop/db tcp/5432"], answer.Findings.Select(finding => $"{finding.Effect} {Text(finding)}"));
    }

    [Fact]
    public async Task A_policy_with_a_misspelt_selector_is_named()
    {
        var answer = await RecordUsual().PredictAsync(Yaml.Policy("db", "app: bd", From("app: web", 5432)));

        Assert.Equal(0, Assert.Single(answer.Changes).Pods);
    }

    [Fact]
    public async Task A_policy_in_audit_mode_drops_nothing_unless_it_is_evaluated_as_enforced()
    {
        var audited = Yaml.Policy("db", "app: db", From("app: web", 5432), "annotations: {fabric.cni.dev/audit: 'true'}");

        var asAudited = await RecordUsual().Install(audited).PredictAsync(audited);

        Assert.Empty(asAudited.Findings);
        Assert.Contains(asAudited.Limits, limit => limit.EndsWith("pass --enforce", StringComparison.Ordinal));
        Assert.Equal(2, Cut(await _lab.PredictAsync(audited, enforces: true)).Length);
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

        var cut = Assert.Single(Cut(await _lab.Connect("web-2", "db", 5432).PredictAsync(s_allowance)));

        Assert.Equal("shop/report → shop/db tcp/5432", Text(cut));
    }

    [Fact]
    public async Task Clients_that_are_not_pods_are_named_and_an_unknown_pod_is_undecided()
    {
        foreach (var (address, kind) in new[] { ("10.244.1.2", TrafficEndKind.Node), ("10.244.1.42", TrafficEndKind.Pod) })
            _lab.Record(new TrafficFlow(new TrafficEnd(IpAddress.Parse(address), kind, new NodeName(ChangeLab.NodeA)), _lab.Pod("db"), PortRange.Tcp, 5432));

        var answer = await _lab.Record(new TrafficFlow(_lab.Outside(7), _lab.Pod("db"), PortRange.Tcp, 5432)).PredictAsync(s_allowance);

        Assert.Equal(["external clients → shop/db tcp/5432", "node node-a → shop/db tcp/5432"], Sorted(Cut(answer)));
        Assert.StartsWith("no node has a record of the pod that had 10.244.1.42", Assert.Single(Undecided(answer)).Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("edge", "edge", "during the rollout, no rule")]
    [InlineData("edge", "front", "no rule")]
    public async Task The_new_labels_of_a_workload_in_the_same_files_count(string label, string admitted, string reason)
    {
        _lab.Install(Workload("cart", "tier: front") + Yaml.Policy("db", "app: db", From("tier: front", 5432))).Connect("cart", "db", 5432);

        var answer = await _lab.PredictAsync(Workload("cart", $"tier: {label}") + Yaml.Policy("db", "app: db", From($"tier: {admitted}", 5432)));

        Assert.StartsWith(reason, Assert.Single(Cut(answer)).Reason, StringComparison.Ordinal);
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

        Assert.Equal(["shop/web → Service shop/kubernetes tcp/443"], Sorted(Cut(await _lab.PredictAsync(Egress("10.244.0.0/16", "{port: 5432}, {port: 22}")))));
        Assert.Equal(["shop/web → shop/db tcp/22", "shop/web → shop/db tcp/5432"], Sorted(Cut(await _lab.PredictAsync(Egress("172.18.0.2/32", "{port: 6443}")))));

        static string Egress(string block, string ports) =>
            Yaml.Policy("out", "app: web", $"policyTypes: [Egress], egress: [{{to: [{{ipBlock: {{cidr: {block}}}}}], ports: [{ports}]}}]");
    }

    [Fact]
    public async Task A_silent_node_is_named_and_the_other_ends_node_still_has_the_connection()
    {
        _lab.Supply = node => node.Node.Value == ChangeLab.NodeA ? NodeRequests.None(node.Node, _lab.Now, "it sleeps") : node;

        var answer = await RecordUsual().PredictAsync(s_allowance);

        Assert.Equal((2, 1), (Cut(answer).Length, answer.Nodes));
        Assert.Equal(["node-a: it sleeps"], answer.Missing.Select(missing => $"{missing.Node}: {missing.Reason}"));
    }

    [Fact]
    public async Task Omitted_connections_and_departed_nodes_make_it_incomplete()
    {
        _lab.Supply = node => node with { Omitted = 1 };
        Assert.NotEmpty((await _lab.PredictAsync(s_allowance)).Missing);

        (_lab.Supply, _lab.Departed) = (node => node, [new NodeName("node-c")]);
        Assert.NotEmpty((await _lab.PredictAsync(s_allowance)).Missing);
    }

    [Fact]
    public async Task Each_remedy_allows_its_own_connection_and_no_other()
    {
        RecordUsual().Connect("job", "db", 22);
        foreach (var (host, protocol) in new[] { (1, PortRange.Tcp), (1, PortRange.Udp) })
            _lab.Record(new TrafficFlow(_lab.Outside(host), _lab.Pod("db"), protocol, 5432));
        var cut = Cut(await _lab.PredictAsync(s_defaultDeny));
        Assert.Equal(6, cut.Length);
        foreach (var connection in cut)
        {
            var remedied = await _lab.PredictAsync(s_defaultDeny + Yaml.Policy("remedy", "app: db", $"ingress: [{connection.Remedy!.Split(": ", 2)[1]}]"));
            Assert.Equal([Text(connection)], cut.Select(Text).Except(Cut(remedied).Select(Text)));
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

        var answer = await _lab.PredictAsync(
            Yaml.Policy("names", "", "policyTypes: [Egress], egress: [{ports: [{port: 53}]}]", "annotations: {fabric.cni.dev/egress-domains: 'a.test:443'}"));

        Assert.Equal(cuts, Cut(answer).Length);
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

        var answer = await _lab.PredictAsync(
            Yaml.Policy("names", "", "policyTypes: [Egress], egress: [{ports: [{port: 53}]}]", "annotations: {fabric.cni.dev/egress-domains: 'a.test:443'}"));

        var results = Cut(answer).Select(c => $"cut: {c.Remedy}").Concat(Undecided(answer).Select(c => $"undecided: {c.Remedy}"));
        Assert.StartsWith(expected, Assert.Single(results), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("192.0.2.1", 30080)]
    [InlineData("192.0.2.50", 80)]
    public async Task A_rule_for_the_endpoint_is_enough_at_a_node_port_and_an_external_IP(string address, ushort port)
    {
        var lab = CallAt(address, port);

        Assert.Empty(Cut(await lab.PredictAsync(AllowEgressTo("db"))));
        Assert.Equal($"shop/web → Service shop/db tcp/{port}", Text(Assert.Single(Cut(await lab.PredictAsync(AllowEgressTo("cache"))))));

        static string AllowEgressTo(string app) =>
            Yaml.Policy("out", "", $"policyTypes: [Egress], egress: [{{to: [{{podSelector: {{matchLabels: {{app: {app}}}}}}}]}}]");
    }

    [Fact]
    public async Task A_Deny_rule_for_the_nodes_does_not_cut_a_pod_behind_a_node_port()
    {
        var answer = await CallAt("192.0.2.1", 30080).PredictAsync("""
            { "apiVersion": "policy.networking.k8s.io/v1beta1", "kind": "ClusterNetworkPolicy", "metadata": { "name": "no-nodes" }, "spec": {
              "tier": "Admin", "priority": 10, "subject": { "namespaces": {} },
              "egress": [{ "action": "Deny", "to": [{ "networks": ["192.0.2.0/24"] }] }] } }
            """);

        Assert.Empty(Cut(answer));
    }

    private static ChangeFinding[] Cut(WhatIfResult result) => [.. result.Findings.Where(finding => finding.Effect <= Effect.Rollout)];

    private static ChangeFinding[] Undecided(WhatIfResult result) => [.. result.Findings.Where(finding => finding.Effect == Effect.Undecided)];

    private static string Text(ChangeFinding finding) => $"{finding.From} → {finding.To} {finding.Port}";

    private static IEnumerable<string> Sorted(IEnumerable<ChangeFinding> connections) => connections.Select(Text).Order(StringComparer.Ordinal);

    private ChangeLab RecordUsual() => _lab.Connect("web", "db", 5432).Connect("job", "db", 5432, isOpen: false).Connect("web", "db", 22, isOpen: false);

    private ChangeLab CallAt(string address, ushort port) => _lab
        .Install(Yaml.Service("db", "app: db", "{port: 80, targetPort: 5432, nodePort: 30080}",
            "type: NodePort, externalIPs: [192.0.2.50], externalTrafficPolicy: Local"))
        .Record(new TrafficFlow(_lab.Pod("web"), _lab.Pod("db"), PortRange.Tcp,
            5432) { Service = new TrafficService("shop/db", IpAddress.Parse(address), port) });
}
