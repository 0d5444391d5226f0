using System.Globalization;
using Fabric.Lab;
using Xunit.Abstractions;

namespace Fabric.EndToEnd.RealEnds;

/// <summary>Random policies and connections with real agents and packets, against an <see cref="Oracle"/> that does not know the dialled address.</summary>
[Trait("Feature", "policies")]
[Trait("Tier", "release")]
[Trait("Datapath", "both")]
public sealed class RealEndsTests(RealEndsLab lab, ITestOutputHelper output) : IClassFixture<RealEndsLab>
{
    private const int DefaultSeeds = 20;

    private static readonly TimeSpan s_startTimeout = TimeSpan.FromSeconds(90), s_policyTimeout = TimeSpan.FromSeconds(30);

    private readonly AppliedPolicies _policies = new(lab);
    private readonly List<string> _failures = [];

    private static IEnumerable<int> Seeds =>
        Setting("TEST_SEED") is { } seed ? [seed] : Enumerable.Range(Setting("TEST_FIRST_SEED") ?? 1, Setting("TEST_SEEDS") ?? DefaultSeeds);

    [SkippableFact]
    public Task A_connection_is_evaluated_by_its_real_ends_whichever_address_was_dialled() => lab.TestAsync(async () =>
    {
        var bySetup = Seeds.Select(seed => new Round(lab.Topology, seed)).GroupBy(round => Setup.Of(round.Seed));
        foreach (var rounds in bySetup.OrderBy(group => Setup.All.IndexOf(group.Key)))
        {
            await _policies.ReplaceAsync([]);
            await lab.ChangeToAsync(rounds.Key);
            var broken = await RunWithoutPoliciesAsync([.. rounds]);
            foreach (var round in rounds)
                await RunAsync(round, [.. CasesOf(round).Except(broken)]);
        }
        Assert.True(_failures.Count == 0, string.Join("\n\n", _failures));
    });

    [SkippableFact]
    public Task The_default_seeds_draw_every_combination_that_matters() => lab.TestAsync(() =>
    {
        var drawn = (from seed in Enumerable.Range(1, DefaultSeeds)
                     let round = new Round(lab.Topology, seed)
                     from one in round.Cases
                     select (Setup: Setup.Of(seed), Case: one, one.Route, Verdict: round.VerdictOf(one))).ToArray();
        var paths = lab.Topology.Routes.Select(route => (route.Client.Kind, route.Kind)).Append((EndKind.Pod, "Name")).Distinct().Count();
        var decided = drawn.Where(one => one.Verdict.Policy is not null).ToArray();

        // Each of these is both allowed and denied, in each setup.
        Assert.Equal(Setup.All.Length * 2 * paths, drawn.DistinctBy(one => (one.Setup, one.Verdict.IsAllowed, one.Route.Client.Kind, one.Route.Kind)).Count());
        Assert.Equal(Setup.All.Length * 2 * DualAddress.Families.Length * Enum.GetValues<Traffic>().Length,
            drawn.DistinctBy(one => (one.Setup, one.Verdict.IsAllowed, one.Case.IsV6, one.Case.Traffic)).Count());
        // Each kind of policy allows and denies in both directions.
        Assert.Equal(Enum.GetValues<PolicyKind>().Length * 2 * 2,
            decided.DistinctBy(one => (one.Verdict.Policy!.Kind, one.Verdict.Policy.Direction, one.Verdict.IsAllowed)).Count());
        string[] reasons =
        [
            "Ingress isolation", "Egress isolation", "Egress Allow of Domains",
            .. from direction in Enum.GetValues<Direction>()
               from action in (RuleAction[])[RuleAction.Allow, RuleAction.Deny]
               from peer in (string[])[nameof(Peer.Pods), nameof(Peer.Nodes), nameof(Peer.IpBlock), nameof(Peer.Outside)]
               select $"{direction} {action} of {peer}",
        ];
        Assert.Empty(reasons.Except(decided.Select(one => one.Verdict.Reason)));
        return Task.CompletedTask;
    });

    private static int? Setting(string name) => Environment.GetEnvironmentVariable(name) is [_, ..] text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    private static IEnumerable<Case> CasesOf(Round round) => Setting("TEST_CASE") is { } index ? [round.Cases[index]] : round.Cases;

    private static Task ResolveAsync(Round round) => Task.WhenAll(
        from lookup in round.Lookups
        from isV6 in DualAddress.Families
        let query = DnsWire.Query(lookup.Name!, isV6)
        select LabWait.UntilAsync(
            async () => await LabDns.AskAsync(lookup.Pod.Namespace, $"{RealEndsLab.Resolver}", query, within: DomainPod.Briefly) is not null,
            $"{lookup.Pod} resolves {lookup.Name} with TEST_SEED={round.Seed}", RackLab.Long));

    /// <summary>A denied case proves something only if it works without the policies.</summary>
    /// <returns>The cases that do not work.</returns>
    private async Task<IReadOnlyCollection<Case>> RunWithoutPoliciesAsync(Round[] rounds)
    {
        Case[] denied = [.. rounds.SelectMany(round => CasesOf(round).Where(drawn => !round.VerdictOf(drawn).IsAllowed)).Distinct()];
        var faults = await new ProbeBatch(lab.Servers, _ => Verdict.Open, () => Task.CompletedTask).RunAsync(denied, s_startTimeout);
        foreach (var round in rounds)
            Report(round, faults, _ => Verdict.Open, "without policies");
        return faults.Keys;
    }

    private async Task RunAsync(Round round, Case[] cases)
    {
        await _policies.ReplaceAsync([.. round.Policies, PolicyManifests.ForLookups(round)]);
        var faults = await new ProbeBatch(lab.Servers, round.VerdictOf, () => ResolveAsync(round)).RunAsync(cases, s_policyTimeout);
        Report(round, faults, round.VerdictOf, $"under these policies:\n{PolicyManifests.Of(round.Policies)}");
        var denied = cases.Count(drawn => !round.VerdictOf(drawn).IsAllowed);
        output.WriteLine($"seed {round.Seed}, {Setup.Of(round.Seed)}: {cases.Length} cases, {denied} of them denied");
    }

    private void Report(Round round, Dictionary<Case, string> faults, Func<Case, Verdict> verdictOf, string circumstances)
    {
        var lines = from drawn in round.Cases.Index()
                    where faults.ContainsKey(drawn.Item)
                    select $"TEST_SEED={round.Seed} TEST_CASE={drawn.Index}: {drawn.Item}: {verdictOf(drawn.Item)}, but {faults[drawn.Item]}\n";
        if (string.Concat(lines) is [_, ..] text)
            _failures.Add($"{text}with {Setup.Of(round.Seed)}, {circumstances}");
    }
}
