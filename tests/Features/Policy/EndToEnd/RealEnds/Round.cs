namespace Fabric.EndToEnd.RealEnds;

/// <summary>What one seed draws: a set of policies, and the cases that run under it.</summary>
internal sealed class Round
{
    /// <summary>How many cases are taken from each group. Most routes are alike, so a uniform draw would miss the rare ones.</summary>
    private const int PerPath = 1, PerReason = 4, PerAuditEffect = 8;

    public Round(Topology topology, int seed)
    {
        var random = new Random(seed);
        (Seed, Policies) = (seed, new RandomPolicies(topology, random).Draw($"seed{seed}"));
        Lookups = [.. Policies.SelectMany(policy => policy.Pods.SelectMany(_ => policy.Domains, (pod, name) => (pod, name)))];

        var named = topology.Routes.Select(route => route with { Name = Topology.NameOf(route) }).Where(route => Lookups.Contains((route.Client, route.Name)));
        Case[] all = [.. topology.Routes.Concat(named).Select(route => new Case(route, random.Next(2) == 0, random.GetItems(Enum.GetValues<Traffic>(), 1)[0]))];
        random.Shuffle(all);

        var verdicts = all.ToDictionary(drawn => drawn, VerdictOf);
        DrawnPolicy[] unaudited = [.. Policies.Select(policy => policy with { IsAudited = false })];
        var shownByAudit = all.Where(drawn => Oracle.Evaluate(unaudited, Connection.Of(drawn)).IsAllowed != verdicts[drawn].IsAllowed);
        Case[] taken =
        [
            .. Take(all, PerPath, drawn => (PathOf(drawn.Route), verdicts[drawn].IsAllowed)),
            .. Take(all, PerReason, drawn => (drawn.Route.Client.Kind, drawn.Route.Server.Kind, verdicts[drawn].Policy, verdicts[drawn].Rule)),
            .. Take(shownByAudit, PerAuditEffect, drawn => verdicts[drawn].IsAllowed),
        ];
        Cases = [.. taken.Distinct()];
    }

    public int Seed { get; }

    public IReadOnlyList<DrawnPolicy> Policies { get; }

    /// <summary>Each pod resolves the names of its rules before it connects.</summary>
    public HashSet<(End Pod, string? Name)> Lookups { get; }

    public IReadOnlyList<Case> Cases { get; }

    public Verdict VerdictOf(Case drawn) => Oracle.Evaluate(Policies, Connection.Of(drawn));

    private static IEnumerable<Case> Take<TKey>(IEnumerable<Case> cases, int count, Func<Case, TKey> groupOf) =>
        cases.GroupBy(groupOf).SelectMany(group => group.Take(count));

    /// <summary>The kinds of ends and address, and which of the three nodes involved are the same.</summary>
    private static object PathOf(Route route) => (route.Client.Kind, route.Server.Kind, route.Kind,
        route.Client.Node == route.Server.Node, route.Entry == route.Client.Node, route.Entry == route.Server.Node);
}
