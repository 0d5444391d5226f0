using Fabric.Diagnosis;
using Fabric.FlowRecords;
using Fabric.Messages;
using static Fabric.Node.Tests.WhatIf.ChangeLab;
using static Fabric.Node.Tests.WhatIf.Yaml;

namespace Fabric.Node.Tests.WhatIf;

/// <summary>Upgrades of public Helm charts that broke connections, restated in minimal manifests. The expectations follow from the public reports.</summary>
[Trait("Feature", "what-if")]
public sealed class ChartUpgradeTests
{
    private const string DnsPorts = "{name: udp, port: 53, protocol: UDP}, {name: tcp, port: 53, protocol: TCP}";

    private static readonly string s_coredns = Workload("coredns", ports: "{containerPort: 53, protocol: UDP}, {containerPort: 53, protocol: TCP}");

    /// <summary>prometheus-community/helm-charts#1009: kube-prometheus-stack 16.1.0 selected a label that the new pods no longer had.</summary>
    [Fact]
    public async Task Pods_that_lose_a_selected_label_leave_their_Service_without_endpoints()
    {
        // The real StatefulSet is written by the chart's operator, and is not part of the rendered chart.
        var old = Chart("name: prometheus");
        var lab = new ChangeLab().Install(Workload("grafana") + old).Call("grafana", "prometheus", 9090, "prometheus-0", 9090);

        await AssertBreaksAsync(lab, old, Chart("app.kubernetes.io/name: prometheus"),
            ("break shop/grafana → Service shop/prometheus tcp/9090", Cause.NoEndpoint));

        static string Chart(string label) => Workload("prometheus", label, "{containerPort: 9090}", kind: "StatefulSet")
            + Yaml.Service("prometheus", "app: prometheus, name: prometheus", "{port: 9090}");
    }

    /// <summary>bitnami/charts#15936: etcd's policy selected pods by chart version, so only a default-deny policy applied to the old members.</summary>
    [Fact]
    public async Task A_chart_version_in_a_policys_selector_isolates_the_old_pods_during_the_rollout()
    {
        var old = Chart("8.8.0");
        var lab = new ChangeLab().Install(Workload("web") + Yaml.Policy("default-deny", "", "policyTypes: [Ingress]") + old)
            .Call("web", "etcd", 2379, "etcd-0", 2379).Connect("etcd-2", "etcd-1", 2380);

        await AssertBreaksAsync(lab, old, Chart("8.8.1"),
            ("rollout shop/etcd → shop/etcd tcp/2380", Cause.Policy), ("rollout shop/web → Service shop/etcd tcp/2379", Cause.Policy));

        static string Chart(string version) =>
            Workload("etcd", $"chart: etcd-{version}", "{containerPort: 2379}, {containerPort: 2380}", "replicas: 3", "StatefulSet")
            + Yaml.Service("etcd", "app: etcd", "{port: 2379}")
            + Yaml.Policy("etcd", $"app: etcd, chart: etcd-{version}", "ingress: [{ports: [{port: 2379}, {port: 2380}]}]");
    }

    /// <summary>cloudfoundry-incubator/kubecf#1257: the routers' Service selected the version, so the upgrade to 2.2.3 took the apps offline.</summary>
    [Fact]
    public async Task A_version_in_a_LoadBalancers_selector_cuts_off_external_clients_during_the_rollout()
    {
        // The real StatefulSet is written by an operator, and is not part of the rendered chart.
        var old = Chart("v2.2.2");
        var lab = new ChangeLab().Install(old);
        Visit(lab, "router", 443, "router-0");

        await AssertBreaksAsync(lab, old, Chart("v2.2.3"), ("rollout external clients → Service shop/router tcp/443", Cause.NoEndpoint));

        static string Chart(string version) => Workload("router", $"version: {version}", "{containerPort: 443}", "replicas: 2", "StatefulSet")
            + Yaml.Service("router", $"app: router, version: {version}", "{port: 443}", "type: LoadBalancer");
    }

    /// <summary>rimusz/charts#145: gcloud-sqlproxy 0.25.3 gave the port a random name, which differed between the Service and the pods.</summary>
    [Fact]
    public async Task A_target_port_name_that_no_pod_declares_leaves_the_Service_without_endpoints()
    {
        var old = Chart("orders", "orders");
        var lab = new ChangeLab().Install(Workload("web") + old).Call("web", "sqlproxy", 3306, "sqlproxy", 3306);

        await AssertBreaksAsync(lab, old, Chart("order-k3v9x1q7m", "order-z8c2w5h4t"),
            ("break shop/web → Service shop/sqlproxy tcp/3306", Cause.NoEndpoint));

        static string Chart(string declared, string targeted) => Workload("sqlproxy", ports: $"{{name: {declared}, containerPort: 3306}}")
            + Yaml.Service("sqlproxy", "app: sqlproxy", $"{{port: 3306, targetPort: {targeted}}}");
    }

    /// <summary>grafana/k8s-monitoring-helm#1706: the tempo chart moved its HTTP port from 3100 to 3200, and Grafana kept the old port.</summary>
    [Fact]
    public async Task A_new_Service_port_breaks_the_clients_of_the_old_port()
    {
        var old = Chart(3100);
        var lab = new ChangeLab().Install(Workload("grafana") + Workload("collector") + old)
            .Call("grafana", "tempo", 3100, "tempo-0", 3100).Call("collector", "tempo", 4317, "tempo-0", 4317);

        // The report does not mention the pause while the StatefulSet's only pod restarts.
        await AssertBreaksAsync(lab, old, Chart(3200), ("break shop/grafana → Service shop/tempo tcp/3100", Cause.WrongPort),
            ("rollout shop/collector → Service shop/tempo tcp/4317", Cause.NoEndpoint));

        static string Chart(int port) => Workload("tempo", ports: $"{{containerPort: {port}}}, {{containerPort: 4317}}", kind: "StatefulSet")
            + Yaml.Service("tempo", "app: tempo", $"{{name: http, port: {port}}}, {{name: otlp, port: 4317}}");
    }

    /// <summary>coredns/helm#212: chart 1.42.1 removed 53/TCP from the Service and kept 53/UDP.</summary>
    [Fact]
    public async Task A_Service_that_drops_one_protocol_of_a_port_breaks_only_that_protocol()
    {
        var old = s_coredns + Yaml.Service("dns", "app: coredns", DnsPorts);
        var lab = new ChangeLab().Install(Workload("web") + old).Call("web", "dns", 53, "coredns", 53, PortRange.Udp).Call("web", "dns", 53, "coredns", 53);

        await AssertBreaksAsync(lab, old, s_coredns + Yaml.Service("dns", "app: coredns", "{name: udp, port: 53, protocol: UDP}"),
            ("break shop/web → Service shop/dns tcp/53", Cause.WrongPort));
    }

    /// <summary>nginx/kubernetes-ingress#3752: chart 0.17.0 renamed its objects, and the recreated Service got another LoadBalancer IP.</summary>
    [Fact]
    public async Task A_renamed_LoadBalancer_Service_breaks_the_clients_of_its_old_address()
    {
        var old = Chart("ingress");
        var lab = new ChangeLab().Install(old);
        Visit(lab, "ingress", 443, "ingress");

        await AssertBreaksAsync(lab, old, Chart("ingress-controller"), ("break external clients → Service shop/ingress tcp/443", Cause.NoService));

        static string Chart(string name) => Workload(name, ports: "{containerPort: 443}")
            + Yaml.Service(name, $"app: {name}", "{port: 443}", "type: LoadBalancer, externalTrafficPolicy: Local");
    }

    /// <summary>bitnami/charts#23049: nginx-ingress-controller 10.3.0 had a new default policy that omitted the ports of TCP services.</summary>
    [Fact]
    public async Task A_new_default_policy_breaks_the_extra_port_that_it_omits()
    {
        var old = Workload("ingress", ports: "{containerPort: 8080}, {containerPort: 8443}, {containerPort: 9876}")
            + Yaml.Service("ingress", "app: ingress", "{name: https, port: 443, targetPort: 8443}, {name: sql, port: 9876}", "type: LoadBalancer");
        var lab = new ChangeLab().Install(old);
        Visit(lab, "ingress", 443, "ingress", 8443);
        Visit(lab, "ingress", 9876, "ingress");
        var policy = Yaml.Policy("ingress", "app: ingress", "policyTypes: [Ingress, Egress], egress: [{}], ingress: [{ports: [{port: 8080}, {port: 8443}]}]");

        await AssertBreaksAsync(lab, old, old + policy, ("break external clients → Service shop/ingress tcp/9876", Cause.Policy));
    }

    /// <summary>2i2c-org/infrastructure#2648: the prometheus chart relabelled its pods, which another release's policy admitted by label.</summary>
    [Fact]
    public async Task A_relabelled_client_is_denied_by_an_unchanged_policy_in_another_namespace()
    {
        var old = Workload("prometheus", "component: server");
        var hub = Workload("hub", ports: "{containerPort: 8081}") + Yaml.Policy("hub", "app: hub",
            "ingress: [{from: [{namespaceSelector: {}, podSelector: {matchLabels: {component: server}}}], ports: [{port: 8081}]}]");
        var lab = new ChangeLab().Install(old).Install(hub, "billing").Connect("prometheus", "billing/hub", 8081);

        await AssertBreaksAsync(lab, old, Workload("prometheus", "app.kubernetes.io/component: server"),
            ("break shop/prometheus → billing/hub tcp/8081", Cause.Policy));
    }

    /// <summary>jupyterhub/zero-to-jupyterhub-k8s#3398: chart 2.0.0 denied the user pods private addresses, except for the hub and DNS.</summary>
    [Fact]
    public async Task An_egress_block_that_excepts_private_ranges_breaks_calls_within_the_cluster()
    {
        var old = Chart("{cidr: 0.0.0.0/0}");
        var lab = new ChangeLab().Install(Workload("api", ports: "{containerPort: 8443}") + Yaml.Service("api", "app: api", "{port: 443, targetPort: 8443}"))
            .Install(s_coredns + Yaml.Service("kube-dns", "app: coredns", DnsPorts), "kube-system").Install(old);
        var notebook = lab.AddPod("notebook", "app=notebook");
        lab.Call("notebook", "hub", 8081, "hub", 8081).Call("notebook", "api", 443, "api", 8443)
            .Call("notebook", "kube-system/kube-dns", 53, "kube-system/coredns", 53, PortRange.Udp)
            .Record(new TrafficFlow(notebook, lab.Outside(7), PortRange.Tcp, 443));

        await AssertBreaksAsync(lab, old, Chart("{cidr: 0.0.0.0/0, except: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]}"),
            ("break shop/notebook → Service shop/api tcp/443", Cause.Policy));

        static string Chart(string block) => Workload("hub", ports: "{containerPort: 8081}") + Yaml.Service("hub", "app: hub", "{port: 8081}")
            + Yaml.Policy("notebooks", "app: notebook", "policyTypes: [Egress], egress: [{to: [{podSelector: {matchLabels: {app: hub}}}]}, "
                + $"{{ports: [{{port: 53, protocol: UDP}}]}}, {{to: [{{ipBlock: {block}}}]}}]");
    }

    /// <summary>Records an external client's connection to a Service's LoadBalancer IP.</summary>
    private static void Visit(ChangeLab lab, string service, ushort port, string endpoint, ushort? targetPort = null) =>
        lab.Record(new TrafficFlow(lab.Outside(7), lab.Pod(endpoint), PortRange.Tcp, targetPort ?? port)
        {
            Service = new TrafficService($"{Shop}/{service}", IpAddress.Parse("203.0.113.1"), port),
        });

    /// <summary>Asserts all findings with the effects break and rollout, in any order.</summary>
    private static async Task AssertBreaksAsync(ChangeLab lab, string old, string upgraded, params (string Text, Cause? Cause)[] expected)
    {
        var result = await lab.PredictAsync(upgraded, old);

        var breaks = result.Findings.Select(finding => (Text: Text(finding), finding.Cause)).Where(found => found.Text.Split(' ')[0] is "break" or "rollout");
        Assert.Equal(expected.OrderBy(found => found.Text, StringComparer.Ordinal), breaks.OrderBy(found => found.Text, StringComparer.Ordinal));
    }
}
