using Fabric.Diagnosis.Causes;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>
/// Finds the failures of a set of routes in three steps: the conditions that the rules, Services and nodes show; the failed attempts that none of them
/// accounts for; and for each failure the hypothesis that explains it.
/// </summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class Investigation
{
    /// <summary>A survey may have thousands of failed lookups, and explaining one reads a Service's history.</summary>
    private const int MaxExplainedLookups = 8;

    /// <summary>A client whose last attempt is older counts as idle.</summary>
    private static readonly TimeSpan s_idleTime = TimeSpan.FromSeconds(10);

    private readonly Facts _facts;
    private readonly CaseReader _cases;
    private readonly FailedAttempts _attempts;

    private Investigation(Facts facts, IReadOnlySet<NodeName> nodesWithRecords, List<EvidenceGap> gaps) =>
        (_facts, _cases, _attempts, Gaps) = (facts, new CaseReader(facts), new FailedAttempts(facts, nodesWithRecords), gaps);

    /// <summary>The gaps in the nodes' evidence.</summary>
    public List<EvidenceGap> Gaps { get; }

    /// <summary>Reads each node on the routes once, and adds the drops of the replayed rules to the routes.</summary>
    public static async Task<Investigation> ReadAsync(EvidenceSource source, List<RoutePlan> plans)
    {
        var routes = plans.SelectMany(plan => plan.Routes).ToList();
        await NodeEnds.FindTargetNodesAsync(source, routes);
        var nodes = routes.SelectMany(route => route.Nodes).ToHashSet();
        await using var journals = new ReplayedJournals(source);
        var reading = source.QueryAsync([.. nodes, source.LocalNode], EvidenceRoutes.Node, _ => source.Range);
        // Wait for live agents first, so that those that don't answer are known before their journals are fetched. Files can be read during the replay.
        if (source.IsLive)
            await reading;
        var results = await ReplayAsync(routes, nodes, journals);
        await reading;
        var ofEndpoints = routes.SelectMany(route => UnreadyEndpoints.NodesOf(route, source));
        var evidence = await source.QueryAsync(nodes.Append(source.LocalNode).Concat(ofEndpoints), EvidenceRoutes.Node, _ => source.Range);
        var nodesWithRecords = await AddArrivalsAsync(source, routes);
        var rules = new RuleFindings(source, results, journals, evidence);
        foreach (var route in routes)
        {
            NodeEnds.ResolvePods(route, evidence);
            await rules.AddToAsync(route);
        }
        var gaps = from node in evidence
                   from gap in node.Value.Gaps.Concat(node.Value.Lags.Where(lag => lag.To is null).Select(lag => lag.ToGap()))
                   select gap.On(node.Key);
        return new Investigation(
            new Facts(source, evidence), nodesWithRecords, [.. gaps, .. await FindGapsAsync(source, journals.HistoriesAt(source.Range.Since))]);
    }

    /// <summary>Completes the findings of the routes.</summary>
    /// <param name="question">The routes of the connection that the user has named; null in a survey.</param>
    public async Task ExplainAsync(List<RoutePlan> plans, RoutePlan? question)
    {
        var source = _facts.Source;
        var connections = plans.FindAll(plan => plan.Role != PlanRole.Lookup);
        foreach (var route in connections.SelectMany(plan => plan.Routes))
        {
            new StaleAddressFindings(_facts.Nodes, source.EndTime).AddTo(route);
            new NodeFindings(source, _facts.Nodes).AddTo(route);
            _attempts.AddTo(route);
            BlindSpots.AddTo(route, _facts);
        }
        _facts.Question = question;
        // A resolver's own failures are facts for its clients' cases.
        var upstreams = connections.FindAll(plan => plan.Role == PlanRole.Upstream);
        await ExplainFailuresAsync(upstreams);
        _facts.UpstreamFailures.AddRange(Incidents.FindingsOf(upstreams));
        await ExplainFailuresAsync(connections.Except(upstreams).Concat(plans.Except(connections).Take(MaxExplainedLookups)));
        foreach (var plan in connections)
        {
            await InheritedDenials.RefineAsync(source, plan);
            TargetPortFindings.Extend(plan);
            if (question is not null && plan.Role != PlanRole.Upstream)
                await Task.WhenAll(plan.Routes.Where(route => route.Client.Period.IsOpen).Select(route => ExamineAsync(plan, route)).ToList());
            // A team (a namespace-scoped user) may see only its own routes.
            if (source is { Team: { } team, Contacts: { } contacts })
                new TeamRouteFilter(source, team, contacts).Apply(plan);
        }
    }

    /// <summary>All cases see the same unexplained failures, so no explanation depends on another.</summary>
    private async Task ExplainFailuresAsync(IEnumerable<RoutePlan> plans)
    {
        var routes = plans.SelectMany(plan => plan.Routes, (plan, route) => (Plan: plan, Route: route)).ToList();
        var cases = await Task.WhenAll(routes.Select(p => Task.WhenAll(p.Route.Findings.Select(failure => _cases.ReadAsync(p.Plan, p.Route, failure)))));
        var explained = new List<Finding>[routes.Count];
        foreach (var (index, ofRoute) in cases.Index())
        {
            explained[index] = [];
            foreach (var c in ofRoute)
                explained[index].Add((await Precedence.ChooseAsync(c)).Finding!);
        }
        foreach (var ((_, route), findings) in routes.Zip(explained))
        {
            route.Findings.Clear();
            route.Findings.AddRange(findings.Select(finding => finding with { Evidence = [.. finding.Evidence, .. Lags.Describe(_facts, route, finding)] }));
        }
    }

    /// <summary>Tests the hypotheses that need no failed attempt, on each leg that is not known to fail.</summary>
    private async Task ExamineAsync(RoutePlan plan, ClientRoute route)
    {
        var end = _facts.Source.EndTime;
        var isActive = plan.Routes.Where(other => other.Client == route.Client)
            .SelectMany(other => other.Attempts.Select(p => p.Attempt).Concat(other.Traffic.Select(p => p.Sample)))
            .Any(attempt => !attempt.IsProbe && end - attempt.Time < s_idleTime);
        var legs = route.Legs.Where(leg => leg.Period.IsOpen).DefaultIfEmpty()
            .Where(leg => !route.Findings.Exists(finding => finding.Period.IsOpen && finding.AppliesTo(leg))).ToList();
        var found = new List<Finding>();
        foreach (var leg in legs)
        {
            var blank = new Finding(default, route, "", Period.Since(end), leg) { Symptom = isActive ? Symptom.Working : Symptom.Idle, IsFoundNow = true };
            var (finding, verdicts) = await Precedence.ChooseAsync(await _cases.ReadAsync(plan, route, blank));
            found.AddRange(finding is null ? [] : [finding]);
            route.Doubts.AddRange(verdicts.OfType<Doubt>().Select(doubt => doubt.Text));
            route.Hints.AddRange(verdicts.OfType<Observation>().SelectMany(observation => observation.Sentences));
        }
        route.Findings.AddRange(found.DistinctBy(finding => (finding.Key, finding.Leg)));
    }

    /// <summary>Replays the journals, and repeats that if packets reach additional nodes, such as an egress node.</summary>
    private static async Task<Dictionary<PacketQuery, List<ReplayedOutcome>>> ReplayAsync(
        IReadOnlyList<ClientRoute> routes, HashSet<NodeName> nodes, ReplayedJournals journals)
    {
        var packets = routes.SelectMany(route => route.Legs.Select(leg => leg.Packet).Append(route.FrontendPacket)).OfType<PacketQuery>().ToList();
        var results = new Dictionary<PacketQuery, List<ReplayedOutcome>>();
        while (packets.Count > 0 && await journals.AddAsync(nodes))
        {
            results = await journals.ReplayAsync(packets);
            nodes.UnionWith(RuleFindings.UnreadNodes(results.Values.SelectMany(packetResults => packetResults)));
        }
        return results;
    }

    /// <summary>Adds to each route the connection attempts that its targets' nodes recorded.</summary>
    /// <returns>The targets' nodes that have flow records.</returns>
    private static async Task<HashSet<NodeName>> AddArrivalsAsync(EvidenceSource source, IReadOnlyList<ClientRoute> routes)
    {
        var legs = routes.SelectMany(route => route.Legs, (route, leg) => (Route: route, Leg: leg)).Where(p => p.Leg.Target.Node is not null)
            .ToLookup(p => p.Leg.Target.Node!.Value);
        var records = await source.QueryAsync(legs.Select(node => node.Key), EvidenceRoutes.Attempts,
            node => RoutePlanner.QueryFor(source.Range, legs[node].Select(p => p.Leg.Packet.Source.Address!.Value)));
        var attempts = Attempt.Extract(records, source.Range).Where(a => a.Flow.Lookup is null)
            .ToLookup(a => (a.Node, (IpAddress?)a.Flow.Source.Address, a.Protocol));
        var traffic = Attempt.ExtractTcp(records, source.Range).ToLookup(a => (a.Node, (IpAddress?)a.Flow.Source.Address));
        var unobserved = routes
            .Where(route => route.Attempts.Count == 0 && (route.Client.Node is not { } clientNode || source.MissingNodes.ContainsKey(clientNode))).ToHashSet();
        foreach (var (route, leg) in legs.SelectMany(node => node))
        {
            var node = leg.Target.Node!.Value;
            var arrivals = attempts[(node, leg.Packet.Source.Address, route.Protocol)].Where(attempt => route.LegOf(attempt) == leg);
            leg.TargetTraffic.AddRange(traffic[(node, leg.Packet.Source.Address)].Where(sample => route.LegOf(sample) == leg));
            // If the client's node has no records, the target's stand in for them, unless the source is masqueraded: other clients share that address.
            if (unobserved.Contains(route) && leg.Packet.Source.Address == route.Source)
                route.Attempts.AddRange(arrivals.Select(attempt => (attempt, (Leg?)leg)));
            else
                leg.TargetAttempts.AddRange(arrivals.Except(route.Attempts.Select(p => p.Attempt)));
        }
        foreach (var route in unobserved)
            route.Attempts.Sort((x, y) => x.Attempt.Time.CompareTo(y.Attempt.Time));
        return [.. records.Where(node => node.Value.HasRecords).Select(node => node.Key)];
    }

    private static async Task<List<EvidenceGap>> FindGapsAsync(EvidenceSource source, Dictionary<NodeName, NodeHistory> histories)
    {
        var gaps = new List<EvidenceGap>();
        foreach (var (node, history) in histories)
        {
            if (history.Extent.DroppedThrough > 0 && await history.FirstStateTimeAsync(source.Cancellation) is var first && first > source.Range.Since)
                gaps.Add(new EvidenceGap($"Node {node}: its journal begins at {DiagnosisText.Time(first)}.", Period.Always with { To = first }));
            gaps.AddRange((await history.ListGapsAsync(source.Cancellation)).Where(gap => gap.To > source.Range.Since && gap.From < source.EndTime)
                .Select(gap => new EvidenceGap(
                    $"Node {node} recorded nothing from {DiagnosisText.Time(gap.From)} to {DiagnosisText.Time(gap.To)}: {gap.Reason}.",
                    new Period(gap.From, gap.To))));
        }
        return gaps;
    }
}
