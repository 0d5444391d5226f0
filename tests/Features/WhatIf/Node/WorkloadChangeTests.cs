using Fabric.Diagnosis;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.WhatIf;
using static Fabric.Node.Tests.WhatIf.ChangeLab;
using static Fabric.Node.Tests.WhatIf.Yaml;

namespace Fabric.Node.Tests.WhatIf;

/// <summary>Changes of workloads and Services. A web server calls a database through its Service.</summary>
[Trait("Feature", "what-if")]
public sealed class WorkloadChangeTests
{
    private const string Call = "shop/web → Service shop/db tcp/5432", Sql = "{name: sql, containerPort: 5432}";

    private static readonly string s_web = Workload("web", "tier: front", spec: "replicas: 2"), s_db = Workload("db", "version: v1", Sql, "replicas: 2"),
        s_service = Yaml.Service("db", "app: db, version: v1", "{port: 5432, targetPort: sql}"),
            s_policy = Yaml.Policy("db", "app: db", From("tier: front", 5432));

    private static readonly string s_chart = s_web + s_db + s_service + s_policy;

    public static TheoryData<bool> Families => [false, true];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_unchanged_chart_reports_nothing(bool hasBase)
    {
        var lab = Shop(false);
        lab.Departed = [new NodeName("node-c")];

        var result = await lab.PredictAsync(s_chart, hasBase ? s_chart : null);

        Assert.Equal((0, 0, 0, 0), (result.Changes.Length, result.Findings.Length, result.Missing.Length, WhatIfCommand.ExitCodeOf(result)));
    }

    [Fact]
    public async Task A_new_image_breaks_nothing_even_if_records_are_missing()
    {
        var lab = Shop(false);
        lab.Departed = [new NodeName("node-c")];

        var result = await lab.PredictAsync(s_chart.Replace("app:1", "app:2", StringComparison.Ordinal), s_chart);

        Assert.Equal((2, 0, 0), (result.Changes.Length, result.Findings.Length, WhatIfCommand.ExitCodeOf(result)));
    }

    [Theory]
    [MemberData(nameof(Families))]
    public async Task A_selector_that_misses_its_pods_breaks_the_Service_for_good(bool isV6)
    {
        var result = await Shop(isV6).PredictAsync(s_web + s_db + s_service.Replace("v1}", "v2}", StringComparison.Ordinal) + s_policy, s_chart);

        var finding = Assert.Single(result.Findings);
        Assert.Equal(($"break {Call}", Cause.NoEndpoint), (Text(finding), finding.Cause));
        Assert.Equal("its selector app=db,version=v2 matches no pod: those of shop/db have version=v1", finding.Reason);
        Assert.Equal("new.yaml: Service shop/db: spec.selector.version: v1 → v2", $"{Assert.Single(finding.Fields)}");
    }

    [Theory]
    [MemberData(nameof(Families))]
    public async Task A_version_in_the_selector_leaves_no_endpoint_during_the_rollout(bool isV6)
    {
        var result = await Shop(isV6).PredictAsync(s_chart.Replace("version: v1", "version: v2", StringComparison.Ordinal), s_chart);

        var finding = Assert.Single(result.Findings);
        Assert.Equal(($"rollout {Call}", Cause.NoEndpoint), (Text(finding), finding.Cause));
        Assert.Equal(["spec.selector.version", "spec.template.metadata.labels.version"], finding.Fields.Select(field => field.Change!.Path));
    }

    [Theory]
    [InlineData("edge", "front", "break")]
    [InlineData("edge", "edge", "rollout")]
    [InlineData("front", "edge", "break")]
    public async Task A_clients_label_and_the_policy_that_admits_it_must_agree_at_every_stage(string label, string admitted, string effect)
    {
        var changed = Workload("web", $"tier: {label}", spec: "replicas: 2") + s_db + s_service + Yaml.Policy("db", "app: db", From($"tier: {admitted}", 5432));

        var finding = Assert.Single((await Shop(false).PredictAsync(changed, s_chart)).Findings);

        Assert.Equal(($"{effect} {Call}", Cause.Policy), (Text(finding), finding.Cause));
        Assert.Equal(new[] { label, admitted }.Count(value => value == "edge"), finding.Fields.Length);
        Assert.Contains("add this ingress rule", finding.Remedy, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{port: 5433, targetPort: sql}", Sql, "break", Cause.WrongPort)]
    [InlineData("{port: 5432, targetPort: sql}", "{name: postgres, containerPort: 5432}", "break", Cause.NoEndpoint)]
    [InlineData("{port: 5432, targetPort: postgres}", "{name: postgres, containerPort: 5432}", "rollout", Cause.NoEndpoint)]
    [InlineData("{port: 5432, targetPort: 6432}", Sql, "break", Cause.WrongPort)]
    [InlineData("{port: 5432, targetPort: 6432}", "{containerPort: 6432}", "rollout", Cause.WrongPort)]
    [InlineData("{port: 5432, targetPort: 5432}", "{containerPort: 6432}", "break", Cause.NoListener)]
    [InlineData("{port: 5432, targetPort: sql}", "{name: sql, containerPort: 6432}", null, null)]
    public async Task A_Services_ports_must_fit_the_old_and_the_new_pods(string servicePort, string containerPort, string? effect, Cause? cause)
    {
        var lab = new ChangeLab().Install(s_web + s_db + s_service).Call("web", "db", 5432, "db", 5432);

        var result =
            await lab.PredictAsync(Workload("db", "version: v1", containerPort, "replicas: 2") + Yaml.Service("db", "app: db, version: v1", servicePort));

        Assert.Equal(effect is null ? [] : [($"{effect} {Call}", cause)], result.Findings.Select(finding => (Text(finding), finding.Cause)));
        Assert.All(result.Findings, finding => Assert.NotEmpty(finding.Fields));
    }

    [Fact]
    public async Task A_port_that_nothing_says_a_pod_listens_at_is_undecided()
    {
        var lab = new ChangeLab().Install(s_web + Workload("db", "version: v1") + Yaml.Service("db", "app: db", "{port: 5432}"))
            .Call("web", "db", 5432, "db", 5432);

        var result = await lab.PredictAsync(Yaml.Service("db", "app: db", "{port: 5432, targetPort: 6432}"));

        Assert.Equal(($"undecided {Call}", 3), (Text(Assert.Single(result.Findings)), WhatIfCommand.ExitCodeOf(result)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_denial_behind_a_target_port_that_is_wrong_already_is_undecided(bool wasTried)
    {
        var service = Yaml.Service("db", "app: db", "{port: 5432, targetPort: 6432}");
        var lab = new ChangeLab().Install(s_web + s_db + service).Call("web", "db", 5432, "db", 5432);
        if (wasTried)
        {
            // A server limits its ICMP errors, so some attempts have no outcome.
            var refused = new TrafficOutcomes { Refused = new OutcomeCount(1, lab.Now, lab.Now) };
            lab.Call("web", "db", 5432, "db", 6432, outcomes: refused, attempts: 3);
        }

        var result = await lab.PredictAsync(Yaml.Policy("db", "app: db", From("tier: back", 6432)));

        var finding = Assert.Single(result.Findings, finding => finding.Effect != Effect.Opened);
        Assert.Equal($"undecided {Call}", Text(finding));
        Assert.EndsWith("it may fail already, because its Service now forwards to tcp/6432", finding.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_policy_sees_the_new_target_port_and_the_servers_copy_of_the_record_is_no_direct_connection()
    {
        var lab = new ChangeLab().Install(s_chart).Call("web", "db", 5432, "db-7d4b9c8f6d-x2kqc", 5432);
        var moved = Workload("db", "version: v1", "{name: sql, containerPort: 6432}", "replicas: 2");

        var forgotten = await lab.PredictAsync(moved);
        var allowed = await lab.PredictAsync(moved + s_policy.Replace("{port: 5432}", "{port: 5432}, {port: 6432}", StringComparison.Ordinal));

        Assert.Equal(($"break {Call}", Cause.Policy), (Text(Assert.Single(forgotten.Findings)), forgotten.Findings[0].Cause));
        Assert.Equal(["opened shop/web → shop/db tcp/6432"], allowed.Findings.Select(Text));
    }

    [Theory]
    [InlineData("svc/db", Cause.NoService)]
    [InlineData("deployments.apps/shop/db", Cause.NoEndpoint)]
    public async Task A_deleted_server_breaks_its_clients(string deleted, Cause cause)
    {
        var finding = Assert.Single((await Shop(false).PredictAsync("", deleted: [deleted])).Findings);

        Assert.Equal(($"break {Call}", cause, "deleted"), (Text(finding), finding.Cause, Assert.Single(finding.Fields).Action));
    }

    [Fact]
    public async Task The_base_shows_deletions_and_a_deleted_client_breaks_nothing()
    {
        Assert.Equal([$"break {Call}"], (await Shop(false).PredictAsync(s_web + s_db + s_policy, s_chart)).Findings.Select(Text));
        Assert.Empty((await Shop(false).PredictAsync(s_db + s_policy, s_chart)).Findings);
    }

    [Theory]
    [InlineData("replicas: 0", "break")]
    [InlineData("replicas: 1", null)]
    [InlineData("strategy: {type: Recreate}", "rollout")]
    [InlineData("replicas: 1\n  strategy: {rollingUpdate: {maxUnavailable: 1}}", "rollout")]
    [InlineData("replicas: 1\n  strategy: {rollingUpdate: {maxSurge: 0}}", "rollout")]
    [InlineData("replicas: 2\n  strategy: {rollingUpdate: {maxUnavailable: 100%}}", "rollout")]
    [InlineData("replicas: 2\n  strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 99%}}", null)]
    public async Task A_workload_without_running_pods_serves_nothing(string spec, string? effect)
    {
        var result = await Shop(false).PredictAsync(Workload("db", "version: v1", Sql, spec, image: "app:2"));

        Assert.Equal(effect is null ? [] : [$"{effect} {Call}"], result.Findings.Select(Text));
    }

    [Fact]
    public async Task A_renamed_workload_is_down_only_during_the_rollout()
    {
        var renamed = s_db.Replace("metadata: {name: db}", "metadata: {name: postgres}", StringComparison.Ordinal);

        var result = await Shop(false).PredictAsync(s_web + renamed + s_service + s_policy, s_chart);

        Assert.Equal([$"rollout {Call}"], result.Findings.Select(Text));
    }

    [Fact]
    public async Task A_new_workload_that_the_selector_matches_gets_connections_that_it_does_not_serve()
    {
        var exporter = Workload("db", "version: v1, role: metrics", "{containerPort: 9187}")
            .Replace("{name: db}", "{name: exporter}", StringComparison.Ordinal);
        var lab = new ChangeLab().Install(s_web + s_db + Yaml.Service("db", "app: db", "{port: 5432}")).Call("web", "db", 5432, "db", 5432);

        var finding = Assert.Single((await lab.PredictAsync(exporter)).Findings);

        Assert.Equal(($"break {Call}", Cause.NoListener, "new.yaml: Deployment shop/exporter is added"),
            (Text(finding), finding.Cause, $"{finding.Fields[0]}"));
    }

    [Fact]
    public async Task Scaling_a_StatefulSet_down_breaks_only_the_clients_of_the_removed_pods()
    {
        var lab = new ChangeLab().Install(s_web + Workload("kafka", spec: "replicas: 3", kind: "StatefulSet"));
        lab.Connect("web", "kafka-1", 9092).Connect("web", "kafka-2", 9093).Connect("kafka-0", "kafka-2", 9094);

        var result = await lab.PredictAsync(Workload("kafka", spec: "replicas: 2", kind: "StatefulSet"));

        Assert.Equal([("break shop/web → shop/kafka tcp/9093", Cause.NoPod)], result.Findings.Select(finding => (Text(finding), finding.Cause)));
    }

    [Theory]
    [InlineData("kafka-0.brokers.shop.svc.cluster.local", "break")]
    [InlineData(null, "undecided")]
    public async Task Deleting_a_headless_Service_breaks_the_clients_that_resolve_it(string? domain, string effect)
    {
        var lab = new ChangeLab()
            .Install(s_web + Workload("kafka", kind: "StatefulSet") + Yaml.Service("brokers", "app: kafka", "{port: 9092}", "clusterIP: None"));
        lab.Record(new TrafficFlow(lab.Pod("web"), lab.Pod("kafka-0") with { Domain = domain }, PortRange.Tcp, 9092));

        Assert.Equal([$"{effect} shop/web → shop/kafka tcp/9092"], (await lab.PredictAsync("", deleted: ["service/brokers"])).Findings.Select(Text));
    }

    [Theory]
    [InlineData(true, "break")]
    [InlineData(false, "undecided")]
    public async Task An_egress_policy_must_allow_the_clients_lookups(bool isLookupRecorded, string effect)
    {
        var lab = Shop(false).Install(Workload("coredns") + Yaml.Service("kube-dns", "app: coredns", "{port: 53, protocol: UDP}"), "kube-system");
        if (isLookupRecorded)
            lab.Call("web", "kube-system/kube-dns", 53, "kube-system/coredns", 53, PortRange.Udp);

        var result = await lab.PredictAsync(Yaml.Policy("web", "app: web", "policyTypes: [Egress], egress: [{to: [{podSelector: {}}]}]"));

        Assert.Equal([$"{effect} shop/web → Service kube-system/kube-dns udp/53"], result.Findings.Select(Text));
    }

    [Fact]
    public async Task A_CronJob_is_evaluated_with_its_new_template_although_it_has_no_pod()
    {
        var lab = Shop(false).Install(CronJob("front"));
        var run = lab.AddPod("backup-29384756-k8x2v", "app=backup,tier=front,job-name=backup-29384756");
        lab.Call(run.Pod!, "db", 5432, "db", 5432).DeletePod(run);
        lab.Pass(TimeSpan.FromDays(3));

        var result = await lab.PredictAsync(CronJob("batch"));

        Assert.Equal(["break shop/backup → Service shop/db tcp/5432"], result.Findings.Select(Text));

        static string CronJob(string tier) => $$"""
            {apiVersion: batch/v1, kind: CronJob, metadata: {name: backup},
             spec: {schedule: "@daily", jobTemplate: {spec: {template: {metadata: {labels: {app: backup, tier: {{tier}} } },
                    spec: {restartPolicy: Never, containers: [{name: main, image: backup}]} } } } } }
            """;
    }

    [Fact]
    public async Task Connections_that_never_worked_and_those_of_a_deleted_Deployment_do_not_count()
    {
        var lab = Shop(false);
        var old = lab.AddPod("legacy-5c6d7f8b9-x2kqb", "app=legacy,tier=front,pod-template-hash=5c6d7f8b9");
        lab.Call(old.Pod!, "db", 5432, "db", 5432).DeletePod(old);
        lab.Record(new TrafficFlow(lab.AddPod("scanner", "app=scanner,tier=front"), lab.Pod("db"), PortRange.Tcp, 5432),
            outcomes: TrafficOutcomes.Of(TrafficOutcome.Refused, new OutcomeCount(1, lab.Now, lab.Now)));

        Assert.Empty((await lab.PredictAsync(Yaml.Policy("db", "app: db", From("app: web", 5432)))).Findings);
    }

    [Fact]
    public async Task A_namespaces_labels_change_only_as_far_as_the_manifests_own_them()
    {
        var admit = Yaml.Policy("db", "app: db", "ingress: [{from: [{namespaceSelector: {matchLabels: {team: money}}}]}]");
        var lab = new ChangeLab().Install(s_db + admit + Namespace("billing", "team: money")).Install(Workload("worker"), "billing")
            .Connect("billing/worker", "db", 5432);

        Assert.Empty((await lab.PredictAsync(Namespace("billing", "env: prod"), Namespace("billing", ""))).Findings);
        var finding = Assert.Single((await lab.PredictAsync(Namespace("billing", "env: prod"), Namespace("billing", "team: money"))).Findings);
        Assert.Equal(("break billing/worker → shop/db tcp/5432", "metadata.labels.team"), (Text(finding), Assert.Single(finding.Fields).Change!.Path));
    }

    [Theory]
    [InlineData(1, "rollout")]
    [InlineData(2, null)]
    public async Task A_drain_breaks_a_Service_that_loses_every_endpoint(int replicas, string? effect)
    {
        var lab = new ChangeLab().Install(s_web + Workload("db", "version: v1", Sql, $"replicas: {replicas}") + s_service);

        var result = await lab.Call("web-7d4b9c8f6d-x2kqc", "db", 5432, "db", 5432).PredictAsync("", drained: [NodeA]);

        Assert.Equal(effect is null ? [] : [$"{effect} {Call}"], result.Findings.Select(Text));
        Assert.All(result.Findings, finding => Assert.Equal("--drain: Node node-a is drained", $"{Assert.Single(finding.Fields)}"));
    }

    [Fact]
    public async Task A_Local_traffic_policy_breaks_the_clients_of_nodes_without_an_endpoint()
    {
        var lab = new ChangeLab().Install(s_web + Workload("db", "version: v1", Sql) + s_service).Call("web-7d4b9c8f6d-x2kqc", "db", 5432, "db", 5432);

        var result = await lab.PredictAsync(Yaml.Service("db", "app: db", "{port: 5432}", "internalTrafficPolicy: Local"));

        Assert.Equal("internalTrafficPolicy is Local, and node node-b has no endpoint", Assert.Single(result.Findings).Reason);
    }

    private static ChangeLab Shop(bool isV6) => new ChangeLab(isV6).Install(s_chart).Call("web", "db", 5432, "db", 5432);

    [Theory]
    [InlineData("redis-0.redis-headless.shop.svc.cluster.local", 6379, true)]
    [InlineData(null, 6379, true)]
    [InlineData(null, 9121, false)]
    public async Task The_only_pod_of_a_StatefulSet_is_missed_by_the_clients_of_its_headless_Service(string? domain, ushort port, bool isFound)
    {
        var lab = new ChangeLab()
            .Install(s_web + Workload("redis", kind: "StatefulSet") + Yaml.Service("redis-headless", "app: redis", "{port: 6379}", "clusterIP: None"));
        lab.Record(new TrafficFlow(lab.Pod("web"), lab.Pod("redis-0") with { Domain = domain }, PortRange.Tcp, port));

        var findings = (await lab.PredictAsync(Workload("redis", kind: "StatefulSet", image: "app:2"))).Findings;

        Assert.Equal(isFound ? ["rollout shop/web → shop/redis tcp/6379"] : [], findings.Select(Text));
        Assert.All(findings, finding => Assert.Equal(
            "let the clients retry. If the pause is expected, add {to: shop/redis, effect: rollout} to the file of --accept", finding.Remedy));
    }
}
