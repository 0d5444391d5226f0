using System.Text.Json;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.WhatIf;
using Fabric.WhatIf.Agent;
using static Fabric.Node.Tests.WhatIf.ChangeLab;
using static Fabric.Node.Tests.WhatIf.Yaml;

namespace Fabric.Node.Tests.WhatIf;

/// <summary>What a prediction does not know, and what it does not tell a team.</summary>
[Trait("Feature", "what-if")]
public sealed class PredictionLimitTests
{
    private static readonly string s_narrow = Yaml.Policy("db", "app: db", From("app: web", 5432));

    private readonly ChangeLab _lab = new ChangeLab().Install(Workload("web", "tier: front") + Workload("db", spec: "replicas: 2"));

    [Theory]
    [InlineData("silent")]
    [InlineData("omitted")]
    [InlineData("gap")]
    [InlineData("truncated")]
    [InlineData("departed")]
    public async Task A_break_that_missing_records_could_hide_never_exits_with_0(string what)
    {
        _lab.Pass(TimeSpan.FromDays(2));
        Assert.Equal(0, WhatIfCommand.ExitCodeOf(await _lab.PredictAsync(s_narrow)));
        _lab.Departed = what == "departed" ? [new NodeName(NodeB)] : [];
        _lab.Supply = node => node.Node.Value != NodeB ? node : what switch
        {
            "silent" => NodeRequests.None(node.Node, _lab.Now, "it sleeps"),
            "omitted" => node with { Omitted = 1 },
            "gap" => node with { Losses = [new TrafficLoss(node.Node, TrafficLossKind.Gap, _lab.Now, _lab.Now, 20)] },
            "truncated" => node with { Since = _lab.Now.AddMinutes(-5) },
            _ => node,
        };

        var result = await _lab.PredictAsync(s_narrow);

        Assert.Equal((NodeB, 3), (Assert.Single(result.Missing).Node.Value, WhatIfCommand.ExitCodeOf(result)));
        Assert.Equal(0, WhatIfCommand.ExitCodeOf(Acceptance.Apply([new Acceptance("a spot node", Node: "node-*")], result)));
        Assert.Equal((3, what == "gap" ? 0 : 3), (ExitCodeWith("19s"), ExitCodeWith("20s")));

        int ExitCodeWith(string maxGap) =>
            WhatIfCommand.ExitCodeOf(Acceptance.Apply(Acceptance.Parse("ok.yaml", $"accept: [{{node: '*', maxGap: {maxGap}}}]"), result));
    }

    [Fact]
    public async Task A_rule_that_is_only_added_can_break_nothing()
    {
        _lab.Install(s_narrow).Departed = [new NodeName("node-c")];

        var result = await _lab.PredictAsync(s_narrow.Replace("ingress: [", "ingress: [{ports: [{port: 9187}]}, ", StringComparison.Ordinal));

        Assert.Equal((1, 0), (result.Changes.Length, WhatIfCommand.ExitCodeOf(result)));
    }

    [Theory]
    [InlineData("db", "", 0)]
    [InlineData("db", "deny", 3)]
    [InlineData("deny", "deny", 0)]
    [InlineData("db", "baseline", 3)]
    public async Task A_deleted_policy_can_break_something_only_if_another_takes_over(string deleted, string other, int exitCode)
    {
        const string Baseline = "---\n{apiVersion: policy.networking.k8s.io/v1beta1, kind: ClusterNetworkPolicy, metadata: {name: all}, spec: {tier: Baseline, "
            + "priority: 1, subject: {namespaces: {}}, ingress: [{action: Deny, from: [{namespaces: {}}]}]}}\n";
        _lab.Install(s_narrow + other switch { "deny" => Yaml.Policy("deny", "", ""), "baseline" => Baseline, _ => "" });
        _lab.Departed = [new NodeName("node-c")];

        Assert.Equal(exitCode, WhatIfCommand.ExitCodeOf(await _lab.PredictAsync("", deleted: [$"networkpolicy/{deleted}"])));
    }

    [Fact]
    public async Task Summed_external_addresses_are_undecided_only_if_their_rules_change()
    {
        var office = Yaml.Policy("web", "app: web", "ingress: [{from: [{ipBlock: {cidr: 198.51.100.0/24}}]}]");
        _lab.Install(office).Record(new TrafficFlow(new TrafficEnd(IpAddress.V4(0), TrafficEndKind.External), _lab.Pod("web"), PortRange.Tcp, 80));

        Assert.Empty((await _lab.PredictAsync(s_narrow)).Findings);
        Assert.Equal(["undecided external clients → shop/web tcp/80"],
            (await _lab.PredictAsync(office.Replace("/24", "/25", StringComparison.Ordinal))).Findings.Select(Text));
    }

    [Theory]
    [InlineData("service/none", null, "--delete (Service shop/none): there is no such object")]
    [InlineData(null, "node-z", "--drain node-z: there is no such node")]
    public async Task A_name_that_does_not_exist_is_refused(string? deleted, string? drained, string message)
    {
        var refusal = await Assert.ThrowsAsync<WhatIfException>(() => _lab.PredictAsync("", null, deleted is null ? [] : [deleted], drained is null ? []
            : [drained]));

        Assert.StartsWith(message, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(TrafficLossKind.Flows, TrafficLossCause.Size, 3)]
    [InlineData(TrafficLossKind.Store, TrafficLossCause.Damage, 3)]
    [InlineData(TrafficLossKind.Denied, TrafficLossCause.Size, 0)]
    [InlineData(TrafficLossKind.Events, TrafficLossCause.PortReuse, 0)]
    public async Task A_loss_counts_as_missing_records_if_it_may_hide_a_connection(TrafficLossKind kind, TrafficLossCause cause, int exitCode)
    {
        _lab.Supply = node => node with { Losses = [new TrafficLoss(node.Node, kind, _lab.Now, _lab.Now, 1) { Cause = cause }] };
        Assert.Equal(exitCode, WhatIfCommand.ExitCodeOf(await _lab.PredictAsync(s_narrow)));
    }

    [Fact]
    public void A_team_gets_no_request_of_a_pod_that_has_outlasted_an_earlier_namespace()
    {
        var client = new TrafficEnd(IpAddress.Parse("10.244.1.5"), TrafficEndKind.Pod) { Namespace = Shop, Pod = "web", Created = _lab.Now };
        var own = new RecordedRequest(new TrafficFlow(client, new(IpAddress.Parse("192.0.2.1"), TrafficEndKind.External), 6, 443), _lab.Now, _lab.Now);
        var earlier = own with { Flow = own.Flow with { Source = client with { Created = _lab.Now.AddSeconds(-1) } } };

        var seen = new TeamView(Shop, _lab.Now).Restrict(new NodeRequests(new NodeName(NodeA), _lab.Now, [], [earlier, own], []));

        Assert.Equal(own, Assert.Single(seen.Requests));
    }

    [Fact]
    public async Task A_team_learns_that_another_namespace_would_lose_a_connection_and_not_why()
    {
        var secret =
            Yaml.Policy("secret-policy", "", "policyTypes: [Egress], egress: [{to: [{namespaceSelector: {}, podSelector: {matchLabels: {tier: front}}}]}]");
        _lab.Install(Workload("worker", "secret-label: x") + secret, "billing").Connect("billing/worker", "web", 80).Connect("billing/worker", "db", 5432);
        _lab.Install(Yaml.Policy("all", "", "policyTypes: [Egress], egress: [{}]"), "billing");

        var own = await _lab.PredictAsync(s_narrow, asTeam: true);
        await new KubernetesApi.SimulatedKubernetesApi(_lab.Api).DeleteAsync(NetworkPolicyObject.Resource, "billing", "all", null, default);
        var foreign = await _lab.PredictAsync(Workload("web", "tier: edge"), asTeam: true);

        Assert.Equal(["break billing/worker → shop/db tcp/5432"], own.Findings.Select(Text));
        Assert.Equal([("break billing/worker → shop/web tcp/80", "a policy in namespace billing denies it")],
            foreign.Findings.Select(f => (Text(f), f.Reason)));
        Assert.All([own, foreign],
            result => Assert.DoesNotContain("secret", JsonSerializer.Serialize(result, WhatIfJson.Default.WhatIfResult), StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_teams_answer_does_not_depend_on_another_namespaces_rules_or_labels()
    {
        var answers = new HashSet<string>();
        var guess = Workload("web", "tier: guessed")
            + Yaml.Policy("db", "app: db", "ingress: [{from: [{namespaceSelector: {}, podSelector: {matchLabels: {role: guessed}}}]}]");
        foreach (var value in new[] { "guessed", "other" })
        {
            var admitted = $"{{matchExpressions: [{{key: tier, operator: In, values: [front, {value}]}}]}}";
            var ledger = Yaml.Policy("ledger", "", $"ingress: [{{from: [{{namespaceSelector: {{}}, podSelector: {admitted}}}]}}]");
            var lab = new ChangeLab().Install(Workload("web", "tier: front") + Workload("db") + s_narrow);
            lab.Install(Workload("ledger", $"role: {value}") + ledger, "billing");

            var result = await lab.Connect("web", "billing/ledger", 443).PredictAsync(guess, asTeam: true);

            Assert.Equal(["undecided shop/web → billing/ledger tcp/443", "opened pods role=guessed → shop/db all ports"], result.Findings.Select(Text));
            answers.Add(JsonSerializer.Serialize(result, WhatIfJson.Default.WhatIfResult));
        }
        Assert.Single(answers);
    }

    [Fact]
    public async Task A_team_can_evaluate_only_its_own_objects()
    {
        var result = await _lab.PredictAsync(Custom("EgressAddress", "all", "namespaceSelector: {}"), deleted: ["namespace/billing"], asTeam: true);

        Assert.Equal((0, 2), (result.Changes.Length, result.NotEvaluated.Length));
        await Assert.ThrowsAsync<WhatIfException>(() => _lab.PredictAsync("", drained: [NodeA], asTeam: true));
    }
}
