using Fabric.WhatIf;
using static Fabric.Node.Tests.WhatIf.ChangeLab;
using static Fabric.Node.Tests.WhatIf.Yaml;

namespace Fabric.Node.Tests.WhatIf;

/// <summary>Each namespace has 1,000 entries on a node. A rule for one dual-stack pod and one port takes 15.</summary>
[Trait("Feature", "what-if")]
public sealed class BudgetChangeTests
{
    private const string DbIsClosed = "any address → NetworkPolicy shop/db", WebBreaks = "break shop/web → shop/db tcp/1";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Further_allow_rules_break_connections_exactly_if_they_exceed_the_budget(bool isV6)
    {
        var lab = NewLab(Workload("db") + Rules("db", 1), isV6).Connect("web", "db", 1);

        Assert.Empty(await FailuresAsync(lab, Rules("db", 66)));
        var result = await lab.PredictAsync(Rules("db", 67));

        Assert.Equal([$"break {DbIsClosed}", WebBreaks], result.Findings.Select(Text));
        Assert.All(result.Findings, finding => Assert.Contains("budget", finding.Reason, StringComparison.Ordinal));
        Assert.Equal(4, WhatIfCommand.ExitCodeOf(result));
    }

    [Fact]
    public async Task A_policy_that_is_over_budget_today_allows_nothing_until_it_fits()
    {
        var lab = NewLab(Workload("db") + Rules("db", 70)).Connect("web", "db", 1);

        Assert.Empty((await lab.PredictAsync(Rules("db", 71))).Findings);
        Assert.Equal([Effect.Opened], (await lab.PredictAsync(Rules("db", 2))).Findings.Select(finding => finding.Effect));
    }

    [Theory]
    [InlineData(NodeA, true)]
    [InlineData(NodeB, false)]
    public async Task A_cheaper_policy_displaces_another_only_on_the_nodes_of_its_pods(string node, bool displaces)
    {
        var lab = NewLab(Workload("db") + Rules("db", 40)).Connect("web", "db", 1);
        lab.AddPod("cache", "app=cache", node);

        string[] expected = displaces ? [$"break {DbIsClosed}", WebBreaks] : [];
        Assert.Equal(expected, await FailuresAsync(lab, Rules("cache", 30)));
    }

    [Fact]
    public async Task A_replica_that_is_closed_today_hides_no_break_of_one_on_another_node()
    {
        var lab = NewLab(Workload("db", spec: "replicas: 2") + Rules("db", 40) + Rules("cache", 30) + Service("db", "app: db", "{port: 1}"));
        lab.Connect("web", "db", 1).Call("web", "db", 1, "db", 1).AddPod("cache", "app=cache");

        Assert.Equal(["break shop/web → Service shop/db tcp/1", WebBreaks], await FailuresAsync(lab, Rules("db", 40, firstPort: 2)));
    }

    [Fact]
    public async Task Further_replicas_of_a_peer_take_entries()
    {
        var lab = NewLab(Workload("db") + Rules("db", 60)).Connect("web", "db", 1);

        Assert.Equal([$"break {DbIsClosed}", WebBreaks], await FailuresAsync(lab, Workload("web", spec: "replicas: 2")));
    }

    [Fact]
    public async Task A_new_pod_that_would_not_fit_on_every_node_is_undecided() => Assert.Equal(
        [$"undecided {DbIsClosed}"], await FailuresAsync(NewLab(Workload("db") + Rules("db", 40)), Workload("cache") + Rules("cache", 30)));

    private static ChangeLab NewLab(string manifests, bool isV6 = false) => new ChangeLab(isV6) { PolicyBudget = 1000 }.Install(Workload("web") + manifests);

    private static async Task<IEnumerable<string>> FailuresAsync(ChangeLab lab, string manifests) =>
        (await lab.PredictAsync(manifests)).Findings.Where(finding => finding.Effect <= Effect.Undecided).Select(Text);

    private static string Rules(string app, int count, int firstPort = 1)
    {
        var rules = Enumerable.Range(firstPort, count).Select(port => $"{{from: [{{podSelector: {{matchLabels: {{app: web}}}}}}], ports: [{{port: {port}}}]}}");
        return Yaml.Policy(app, $"app: {app}", $"ingress: [{string.Join(", ", rules)}]");
    }
}
