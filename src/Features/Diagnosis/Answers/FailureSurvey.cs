using System.Collections.Immutable;
using Fabric.CommandLine.Checks;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Lists the failed connections of one pod, workload or Service, a namespace or the cluster, grouped by cause.</summary>
/// <param name="scope">Describes the scope in messages, as in "connections in the cluster".</param>
/// <param name="concerns">Selects the flows.</param>
internal sealed class FailureSurvey(EvidenceSource source, string scope, Func<Attempt, bool> concerns)
{
    private const int MaxConnections = 24, MaxLegs = 8, MaxNodes = 32;

    private readonly NameResolver _names = new(source);

    /// <remarks>It omits the pods of <c>fabric check</c>, which provokes denials and reports its own failures.</remarks>
    public static Task<DiagnosisAnswer> OfClusterAsync(EvidenceSource source) =>
        new FailureSurvey(source, "in the cluster", a => !CheckObjects.IsPod($"{a.Flow.Source}") && !CheckObjects.IsPod($"{a.Flow.Target}"))
            .AnswerAsync(source.Nodes.Select(node => node.Name));

    /// <exception cref="UnknownNameException">The namespace had no pod.</exception>
    public static async Task<DiagnosisAnswer> OfNamespaceAsync(EvidenceSource source, string ns)
    {
        var names = new NameResolver(source);
        var pods = (await names.PodsInAsync(ns)).ToList();
        if (pods.Count == 0 || source.Missing.Count > 0)
            pods.AddRange(await source.CurrentPodsAsync(ns));
        if (pods.Count == 0)
        {
            // A team (a namespace-scoped user) may not use -A, so it is not suggested to one.
            var similar = UnknownNameException.Similar(ns, (await names.PodsInAsync()).Select(pod => pod.Namespace).OfType<string>());
            throw new UnknownNameException($"no pod of namespace {ns} is known since {Wording.Time(source.Range.Since)}. "
                + (similar.Length > 0 ? $"Did you mean {Wording.List(similar, "or")}?" : $"Name another with -n{(source.Team is null ? ", or all with -A" : "")}."));
        }
        var isOfPods = Involves(pods);
        return await new FailureSurvey(source, $"in namespace {ns}", a => isOfPods(a) || a.Flow.Service?.Name?.Split('/')[0] == ns)
            .AnswerAsync(pods.Select(pod => pod.Node).OfType<NodeName>());
    }

    /// <exception cref="UnknownNameException">A name matched nothing in the time range.</exception>
    public static async Task<DiagnosisAnswer> OfEndAsync(EvidenceSource source, EndName name, PacketProtocol? protocol, ushort? port)
    {
        var party = await new NameResolver(source).TargetAsync(name, port = name.PortWith(port), []);
        var endpoints = party.Service?.Endpoints.Select(endpoint => (endpoint.Address, endpoint.Port?.Port)).ToHashSet() ?? [];
        var nodePorts = party.Service?.Versions.SelectMany(version => version.Service.Ports).Where(own => own.NodePort > 0)
            .Select(own => (own.Protocol, own.NodePort)).ToHashSet() ?? [];
        var isOfPods = Involves(party.Ends);
        return await new FailureSurvey(source, $"of {party.Name}", a => IsOfPort(a) && (isOfPods(a) || IsOfService(a.Flow) || IsOfDomain(a.Flow)))
            .AnswerAsync(party.Ends.Select(end => end.Node).Concat(endpoints.Select(endpoint => source.OwnerOf(endpoint.Address)?.Name)).OfType<NodeName>());

        bool IsOfPort(Attempt a) => a.Protocol == (protocol ?? a.Protocol) && (port is null || a.Flow.Port == port || a.RequestedPort == port);

        bool IsOfService(TrafficFlow flow) => party.Service?.IsAddressedBy(flow) == true || IsToNodePort(flow) || IsToEndpoint(flow);

        bool IsToNodePort(TrafficFlow flow) =>
            nodePorts.Contains((flow.Protocol, flow.Service?.Port ?? flow.Port)) && flow is not { Service: null, Target.Kind: TrafficEndKind.Pod };

        // An endpoint's node does not see the Service, and a headless one has no address.
        bool IsToEndpoint(TrafficFlow flow) =>
            flow.Service is null && (endpoints.Contains((flow.Target.Address, flow.Port)) || endpoints.Contains((flow.Target.Address, null)));

        bool IsOfDomain(TrafficFlow flow) => party.Domain is { } domain && (flow.Lookup?.Name == domain || flow.Target.Domains.Contains(domain));
    }

    private static Func<Attempt, bool> Involves(IEnumerable<ConnectionEnd> ends)
    {
        var periods = ends.SelectMany(end => end.Addresses, (end, address) => (end.Period, address)).ToLookup(p => p.address, p => p.Period);
        return a => periods[a.Flow.Source.Address].Concat(periods[a.Flow.Target.Address]).Any(period => period.Contains(a.Time, Attempt.Skew));
    }

    /// <summary>Removes duplicates. Both nodes record a connection between them, but only the client's node knows the Service.</summary>
    private static IEnumerable<Attempt> WithoutDuplicates(List<Attempt> attempts)
    {
        var sent = attempts.Where(IsFirst).Select(KeyOf).ToHashSet();
        return attempts.Where(attempt => attempt.Flow.Lookup is not null || IsFirst(attempt) || !sent.Contains(KeyOf(attempt)));

        static bool IsFirst(Attempt a) => a.Flow.Service is not null || a.Node == a.Flow.Source.Node && a.Node != a.Flow.Target.Node;

        static (IpAddress, IpAddress, byte, ushort) KeyOf(Attempt a) =>
            (a.Flow.TranslatedSource ?? a.Flow.Source.Address, a.Flow.Target.Address, a.Flow.Protocol, a.Flow.Port);
    }

    /// <param name="nodes">The nodes that run the queried pods.</param>
    private async Task<DiagnosisAnswer> AnswerAsync(IEnumerable<NodeName> nodes)
    {
        // An attempt that never arrived is known only to its client's node, which may be any.
        var records = await source.AskAsync(source.Nodes.Select(node => node.Name), EvidenceRoutes.Attempts, _ => source.Range with { OnlyFailed = true });
        var failed = WithoutDuplicates([.. Attempt.In(records, source.Range)]).Where(concerns).ToList();
        var notes = records.SelectMany(node => node.Value.Gaps, (node, gap) => (node.Key.Value, gap)).GroupBy(p => p.gap, p => p.Value)
            .Select(same => $"{(same.Count() == 1 ? "Node" : "Each of the nodes")} {Wording.List(same)}: {same.Key}.").ToList();
        var candidates = WithoutDuplicates([.. failed.Where(attempt => attempt.Flow.Lookup is null), .. await AtRiskAsync(nodes, records, notes)])
            .GroupBy(a => (a.Flow.Source.WorkloadName, a.Flow.Source.Address.IsV6,
                Target: a.Flow.Service?.Name ?? $"{a.Flow.RequestedAddress}", a.Protocol, a.RequestedPort))
            .OrderByDescending(same => same.Where(attempt => !attempt.IsSuccess).Sum(attempt => attempt.Count)).ToList();
        if (candidates.Count > MaxConnections)
            notes.Add($"{Wording.Count(candidates.Count - MaxConnections, "smaller connection")} of this kind were not examined: fabric observe --failed lists all.");
        var plans = new List<RoutePlan>();
        foreach (var same in candidates.Take(MaxConnections))
            plans.Add(await new RoutePlanner(source, MaxLegs).PlanAsync(await ConnectionOfAsync([.. same])));
        if (plans.Count > 0)
            notes.AddRange(await Investigation.RunAsync(source, plans));
        foreach (var route in plans.SelectMany(plan => plan.Routes))
            EndAbandonedAddresses(route);
        ImmutableArray<Incident> incidents =
        [
            .. Incidents.Of(plans, source.Range.Since)
            .Where(i => i.HadAttempts || i.Cause is Cause.Mtu or Cause.SwitchDown or Cause.ConntrackFull or Cause.NodeDown)
                .Concat(Lookups.Errors(failed, [], source.End)).OrderByDescending(incident => (incident.To is null, incident.Attempts)),
        ];
        var (status, summary) = Summarize(incidents, isComplete: source.Missing.Count == 0 && records.Values.All(node => node.HasRecords), failed.Count > 0);
        return new DiagnosisAnswer(status, summary, source.Range.Since, source.End, incidents, [.. notes.Union(source.Gaps)],
            [.. source.Missing.OrderBy(node => node.Key).Select(node => new UnresponsiveNode(node.Key, node.Value))])
        {
            NamesFirstIncident = incidents is [{ To: null }, .. var others] && others.All(other => other.To is not null),
        };
    }

    /// <summary>Ends each finding about a removed pod's address when the client stops using it. The address itself never works again.</summary>
    private void EndAbandonedAddresses(Route route)
    {
        for (var i = 0; i < route.Findings.Count; i++)
        {
            if (route.Frontends.IsEmpty && route.Findings[i] is { Cause: Cause.NoPod, Period.IsOpen: true, Failures.IsEmpty: false } lost)
                route.Findings[i] = lost with { Period = lost.Period with { To = StaleAddressFindings.AbandonedAt(route, lost.Failures, source.End) } };
        }
    }

    /// <summary>Finds the connections that normally pass through faulty nodes, because some faults leave no record of failed attempts.</summary>
    private async Task<IEnumerable<Attempt>> AtRiskAsync(IEnumerable<NodeName> nodes, Dictionary<NodeName, NodeAttempts> records, List<string> notes)
    {
        var faulty = nodes.Distinct().Where(node => records.GetValueOrDefault(node)?.HasFaults == true).ToList();
        if (faulty.Count > MaxNodes)
            notes.Add($"{faulty.Count} nodes have recorded faults, and {MaxNodes} of them were examined.");
        var evidence = await source.AskAsync(faulty.Take(MaxNodes), EvidenceRoutes.Node, _ => source.Range);
        return Attempt.In(await source.AskAsync(evidence.Keys, EvidenceRoutes.Attempts, _ => source.Range), source.Range).Where(a => a.IsSuccess && concerns(a)
            && evidence[a.Node].Faults.Any(fault => fault.Peer is null || fault.Peer == a.Flow.Source.Node || fault.Peer == a.Flow.Target.Node));
    }

    private async Task<Connection> ConnectionOfAsync(List<Attempt> attempts)
    {
        var (last, clients) = (attempts[^1], new List<ConnectionEnd>());
        foreach (var same in attempts.GroupBy(attempt => attempt.Flow.Source.Address).OrderByDescending(same => same.Max(a => a.Time)).Take(MaxLegs))
        {
            var owners = (await _names.AddressAsync(same.Key)).Ends;
            clients.AddRange(owners.Where(end => owners.Length == 1 || same.Any(attempt => end.Period.Contains(attempt.Time, Attempt.Skew))));
        }
        var name = clients.Find(client => client.Pod is not null)?.Pod is { } pod ? Workloads.OfPodName(pod) : last.Flow.Source.WorkloadName;
        return new Connection(new Party(name, [.. clients]), await _names.TargetOfAsync(last.Flow), last.Protocol,
            last.RequestedPort == 0 ? null : last.RequestedPort);
    }

    private (DiagnosisStatus, string) Summarize(ImmutableArray<Incident> incidents, bool isComplete, bool hasFailures)
    {
        var since = $"since {Wording.Time(source.Range.Since)}";
        var healthy = isComplete ? DiagnosisStatus.Allowed : DiagnosisStatus.Unknown;
        return incidents.Where(incident => incident.To is null).ToList() switch
        {
            [var only] => (DiagnosisStatus.Fails, $"Connections {scope} fail {only.When}: {only.Reason}."),
            [var largest, ..] all => (DiagnosisStatus.Fails, $"Connections {scope} fail for {all.Count} reasons. The largest: {largest.Reason}."),
            _ when !incidents.IsEmpty => (healthy, $"No connection {scope} is known to fail now, after {Wording.Count(incidents.Length, "incident")} {since}."),
            _ when hasFailures =>
                (DiagnosisStatus.Unknown, $"Attempts {scope} have failed {since}, and their cause is not known: fabric observe --failed lists them."),
            _ => (healthy, $"No failed connection {scope} was recorded {since}{(isComplete ? "" : ", but records are missing")}."),
        };
    }
}
