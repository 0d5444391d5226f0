using Fabric.Messages;
using Fabric.WhatIf;
using Fabric.WhatIf.Agent;
using static Fabric.Node.Tests.WhatIf.ChangeLab;
using static Fabric.Node.Tests.WhatIf.Yaml;

namespace Fabric.Node.Tests.WhatIf;

/// <summary>Breaks that come from the way in which kubectl and Helm apply a change, and from the forms in which they export objects.</summary>
[Trait("Feature", "what-if")]
public sealed class ApplyToolTests
{
    private const string Call = "shop/web → Service shop/db tcp/5432";

    private static readonly string s_web = Workload("web", image: "web:1"), s_db = Workload("db", "tier: a", "{containerPort: 5432}", "replicas: 2"),
        s_service = Yaml.Service("db", "app: db", "{name: sql, port: 5432}"), s_policy = Yaml.Policy("db", "app: db", From("app: web", 5432));

    private readonly ChangeLab _lab = new ChangeLab().Install(s_web + s_db + s_service + s_policy).Call("web", "db", 5432, "db", 5432);

    [Fact]
    public async Task A_release_reverts_a_policy_that_was_fixed_by_hand_but_equal_versions_cause_none()
    {
        var chart = s_web + s_db + s_service + Yaml.Policy("db", "app: db", From("app: api", 5432));

        var finding = (await _lab.PredictAsync(Edit(chart, "web:1", "web:2"), chart)).Findings[0];

        Assert.Equal(($"break {Call}", ObjectAction.Reverted), (Text(finding), finding.Fields[0].Action));
        Assert.Empty((await _lab.PredictAsync(chart, chart)).Changes);
    }

    [Fact]
    public async Task A_port_that_was_added_by_hand_stays()
    {
        var chart = s_web + Yaml.Service("db", "app: db", "{name: metrics, port: 9187}");

        Assert.Empty((await _lab.PredictAsync(Edit(chart, "web:1", "web:2"), chart)).Findings);
    }

    [Theory]
    [InlineData("shpo", false, "there is no namespace shpo")]
    [InlineData("billing", true, "no object of --base exists in namespace billing")]
    public async Task The_wrong_namespace_is_an_error(string ns, bool hasBase, string message)
    {
        var error = await Assert.ThrowsAsync<WhatIfException>(() => _lab.PredictAsync(s_db, hasBase ? s_db + s_service : null, ns: ns));

        Assert.Contains(message, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_second_protocol_on_a_port_is_undecided() => Assert.Equal([$"undecided {Call}"],
        await FailuresAsync(Yaml.Service("db", "app: db", "{name: quic, port: 5432, protocol: UDP}, {name: sql, port: 5432}"), s_service));

    [Fact]
    public async Task A_selector_that_kubectl_would_merge_is_undecided_without_the_previous_version()
    {
        _lab.Install(Yaml.Service("cache", "app: db, tier: a", "{port: 80}")).Install(Workload("redis", "name: redis", "{containerPort: 80}", image: "redis:1"))
            .Install(Yaml.Policy("open", "app: db", "ingress: [{}]")).Call("web", "cache", 80, "db", 80);
        var moved = Yaml.Service("cache", "name: redis", "{port: 80}");

        var (without, with) = (await _lab.PredictAsync(moved), await _lab.PredictAsync(moved, Yaml.Service("cache", "app: db, tier: a", "{port: 80}")));

        Assert.Contains(without.Findings, finding => finding.Reason.StartsWith("kubectl apply would keep app=db,tier=a", StringComparison.Ordinal));
        Assert.DoesNotContain(with.Findings, finding => finding.Reason.Contains("kubectl", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Deleted_Endpoints_of_a_Service_without_a_selector_are_undecided()
    {
        var service = Yaml.Service("legacy", "", "{port: 1521}");
        _lab.Install(service).Record(new(_lab.Pod("web"), _lab.Outside(7), PortRange.Tcp, 1521) { Service = new("shop/legacy", null, 1521) });

        var failures = await FailuresAsync(service, service + "---\n{apiVersion: v1, kind: Endpoints, metadata: {name: legacy}}\n");

        Assert.Equal(["undecided shop/web → Service shop/legacy tcp/1521"], failures);
    }

    [Theory]
    [InlineData("migrate-1", "pre-upgrade", "rollout")]
    [InlineData("migrate-2", "pre-upgrade", "undecided")]
    [InlineData("migrate-1", "post-upgrade", null)]
    public async Task A_hook_that_runs_first_meets_the_old_policy(string name, string hook, string? effect)
    {
        var old = Job("migrate-1", "api", hook) + Yaml.Policy("jobs", "app: db", From("component: api", 5432));
        var pod = _lab.Install(Yaml.Policy("jobs", "app: db", From("component: api", 5432))).AddPod("migrate-1-x2kqp", "component=api,job-name=migrate-1");
        _lab.Call("migrate-1", "db", 5432, "db", 5432).DeletePod(pod);

        var failures = await FailuresAsync(Job(name, "upgrader", hook) + Yaml.Policy("jobs", "app: db", From("component: upgrader", 5432)), old);

        Assert.Equal(effect is null ? [] : [$"{effect} shop/migrate-1 → Service shop/db tcp/5432"], failures);
    }

    [Theory]
    [InlineData("web:2", true)]
    [InlineData("other:1", false)]
    public async Task A_client_with_a_new_name_and_new_labels_is_recognized_by_its_image(string image, bool isUndecided) =>
        Assert.Equal(isUndecided ? [$"undecided {Call}"] : [], await FailuresAsync(Workload("frontend", image: image), s_web));

    [Fact]
    public async Task The_derived_objects_of_an_export_hide_no_break()
    {
        var replicaSet = Edit(Workload("db", "tier: a", kind: "ReplicaSet"), "{name: db}", "{name: db-7d4b9c8f6d, ownerReferences: [{controller: true}]}");
        var list = "---\n{apiVersion: v1, kind: ServiceList, items: [{metadata: {name: db}, spec: {selector: {app: db, tier: a}, ports: [{port: 5432}]}}]}\n";

        Assert.Equal([$"break {Call}"], await FailuresAsync(Edit(s_db, "tier: a", "tier: b") + replicaSet + list));
    }

    [Fact]
    public async Task The_defaults_in_an_export_are_no_rollout()
    {
        var export = Edit(Edit(s_web, "{name: web}", "{name: web, uid: u}"), "spec: {containers", "spec: {dnsPolicy: ClusterFirst, containers");

        Assert.Empty((await _lab.PredictAsync(s_web, export)).Changes);
        Assert.Empty((await _lab.PredictAsync(export, s_web)).Changes);
    }

    [Theory]
    [InlineData("{containerPort: 9187}", "undecided")]
    [InlineData("{containerPort: 9187}, {containerPort: 5433}", "break")]
    public async Task A_port_that_is_no_longer_declared_breaks_only_if_another_replaces_it(string ports, string effect)
    {
        var old = Workload("db", ports: "{containerPort: 5432}, {containerPort: 9187}", spec: "replicas: 2");
        var lab = new ChangeLab().Install(s_web + old + s_service).Call("web", "db", 5432, "db", 5432);

        var result = await lab.PredictAsync(Workload("db", ports: ports, spec: "replicas: 2"), old);

        Assert.Equal($"{effect} {Call}", Text(Assert.Single(result.Findings)));
    }

    private static string Edit(string text, string old, string replacement) => text.Replace(old, replacement, StringComparison.Ordinal);

    private static string Job(string name, string component, string hook) => $$"""
        ---
        apiVersion: batch/v1
        kind: Job
        metadata: {name: {{name}}, annotations: {helm.sh/hook: {{hook}} } }
        spec: {template: {metadata: {labels: {component: {{component}} } }, spec: {restartPolicy: Never, containers: [{name: main, image: migrate}]} } }

        """;

    private async Task<string[]> FailuresAsync(string manifests, string? previous = null) =>
        [.. (await _lab.PredictAsync(manifests, previous)).Findings.Where(finding => finding.Effect <= Effect.Undecided).Select(Text)];
}
