using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Correlates the replayed flow rules with the recorded traffic and faults for a set of routes. Each node on these routes is read once.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal static class Investigation
{
    /// <returns>The gaps in the nodes' evidence.</returns>
    public static async Task<List<EvidenceGap>> RunAsync(EvidenceSource source, List<RoutePlan> plans)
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
        var ofEndpoints = routes.SelectMany(route => PodFindings.NodesOfEndpoints(route, source));
        var evidence = await source.QueryAsync(nodes.Append(source.LocalNode).Concat(ofEndpoints), EvidenceRoutes.Node, _ => source.Range);
        var (rules, faults) = (new RuleFindings(source, results, journals, evidence), new NodeFindings(source, evidence));
        var outcomes = new OutcomeFindings(source, evidence, await AddArrivalsAsync(source, routes));
        var addresses = new StaleAddressFindings(evidence, source.EndTime);
        var (pods, errors) = (new PodFindings(evidence), new NetworkErrorFindings(source, evidence));
        var lags = new LagFindings(evidence);
        foreach (var route in routes)
        {
            ResolveEndpointPods(route, evidence);
            await rules.AddToAsync(route);
            addresses.AddTo(route);
            faults.AddTo(route);
            outcomes.AddTo(route);
            await HostPortFindings.RefineAsync(source, route);
            pods.Refine(route);
            RolloutFindings.Refine(route);
            errors.Refine(route);
            UnsentFindings.AddTo(route, errors, source.EndTime);
            new RouteConflictFindings(evidence).Refine(route);
            await new OutsideFindings(source, evidence, errors).RefineAsync(route);
            new RuledOut(evidence, pods).AddTo(route);
            lags.AddTo(route);
            BlindSpots.AddTo(route, errors, pods);
        }
        foreach (var plan in plans)
            await InheritedDenials.RefineAsync(source, plan);
        foreach (var plan in plans)
        {
            TargetPortFindings.Extend(plan);
            DnsPolicyFindings.AddTo(plan, pods);
            OtherDestinationFindings.AddTo(plan, errors, source.EndTime);
        }
        // A team (a namespace-scoped user) may see only its own routes.
        if (source is { Team: { } team, Contacts: { } contacts })
            plans.ForEach(new TeamRouteFilter(source, team, contacts).Apply);
        return [.. evidence.SelectMany(node => node.Value.Gaps, (node, gap) => EvidenceGap.Parse($"Node {node.Key}: {gap}.")), .. lags.Gaps,
            .. await FindGapsAsync(source, journals.HistoriesAt(source.Range.Since))];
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

    private static void ResolveEndpointPods(ClientRoute route, Dictionary<NodeName, NodeEvidence> evidence)
    {
        foreach (var leg in route.Legs.Where(leg => leg.Target is { Pod: null, Node: not null }))
        {
            var pods = evidence.GetValueOrDefault(leg.Target.Node!.Value)?.Pods ?? [];
            leg.Target = pods.LastOrDefault(pod => pod.Addresses.Contains(leg.Address) && pod.Period.Overlaps(leg.Period)) ?? leg.Target;
        }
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
