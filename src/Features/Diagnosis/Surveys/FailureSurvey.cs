using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.CommandLine.Checks;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Lists the failed connections of one pod, workload or Service, a namespace or the cluster, grouped by cause.</summary>
/// <param name="scope">Describes the scope in messages, as in "connections in the cluster".</param>
/// <param name="filter">Selects the flows.</param>
/// <remarks>A route is one client's connections to one destination. Flow records with a <c>Lookup</c> count DNS errors, not connections.</remarks>
internal sealed class FailureSurvey(EvidenceSource source, string scope, Func<Attempt, bool> filter)
{
    /// <summary>The number of connections that are diagnosed. Here a connection is all attempts from one workload to one destination and port.</summary>
    private const int MaxConnections = 24;

    /// <summary>For each connection, the number of client addresses that are examined, and also the number of client-target pairs.</summary>
    private const int MaxSamples = 8;

    private const int MaxFaultyNodes = 32;

    private readonly NameResolver _names = new(source);

    /// <summary>The addresses whose network stacks' errors are shown too.</summary>
    private HashSet<IpAddress> Subjects { get; init; } = [];

    /// <remarks>It omits the pods of <c>fabric check</c>, which provokes denials and reports its own failures.</remarks>
    public static Task<DiagnosisResult> RunForClusterAsync(EvidenceSource source) =>
        new FailureSurvey(source, "in the cluster", a => !CheckObjects.IsTestPod($"{a.Flow.Source}") && !CheckObjects.IsTestPod($"{a.Flow.Target}"))
            .RunAsync(source.Nodes.Select(node => node.Name));

    /// <exception cref="UnknownNameException">The namespace had no pod.</exception>
    public static async Task<DiagnosisResult> RunForNamespaceAsync(EvidenceSource source, string ns)
    {
        var names = new NameResolver(source);
        var pods = (await names.ListPodsAsync(ns)).ToList();
        if (pods.Count == 0 || source.MissingNodes.Count > 0)
            pods.AddRange(await source.CurrentPodsAsync(ns));
        if (pods.Count == 0)
        {
            // A team (a namespace-scoped user) may not use -A, so it is not suggested to one.
            var similar = UnknownNameException.FindSimilarNames(ns, (await names.ListPodsAsync()).Select(pod => pod.Namespace).OfType<string>());
            throw new UnknownNameException($"no pod of namespace {ns} is known since {DiagnosisText.Time(source.Range.Since)}. "
                + (similar.Length > 0
                    ? $"Did you mean {DiagnosisText.List(similar, "or")}?"
                    : $"Name another with -n{(source.Team is null ? ", or all with -A" : "")}."));
        }
        var matchesPods = AddressFilter(pods);
        return await new FailureSurvey(source, $"in namespace {ns}", a => matchesPods(a) || a.Flow.Service?.Name?.Split('/')[0] == ns)
        {
            Subjects = [.. pods.SelectMany(pod => pod.Addresses)],
        }.RunAsync(pods.Select(pod => pod.Node).OfType<NodeName>());
    }

    /// <exception cref="UnknownNameException">A name matched nothing in the time range.</exception>
    public static async Task<DiagnosisResult> RunForNameAsync(EvidenceSource source, EndpointName name, PacketProtocol? protocol, ushort? port)
    {
        var target = await new NameResolver(source).ResolveTargetAsync(name, port = name.ResolvePort(port), []);
        var endpoints = target.Service?.Endpoints.Select(endpoint => (endpoint.Address, endpoint.Port?.Port)).ToHashSet() ?? [];
        var nodePorts = target.Service?.Versions.SelectMany(version => version.Service.Ports).Where(p => p.NodePort > 0)
            .Select(p => (p.Protocol, p.NodePort)).ToHashSet() ?? [];
        var matchesPods = AddressFilter(target.Instances);
        return await new FailureSurvey(source, $"of {target.Name}", a => MatchesPort(a) && (matchesPods(a) || MatchesService(a.Flow) || MatchesDomain(a.Flow)))
        {
            Subjects = [.. target.Instances.SelectMany(end => end.Addresses), .. endpoints.Select(endpoint => endpoint.Address)],
        }.RunAsync(target.Instances.Select(end => end.Node).Concat(endpoints.Select(endpoint => source.OwnerOf(endpoint.Address)?.Name)).OfType<NodeName>());

        bool MatchesPort(Attempt a) => a.Protocol == (protocol ?? a.Protocol) && (port is null || a.Flow.Port == port || a.RequestedPort == port);

        bool MatchesService(TrafficFlow flow) => target.Service?.IsAddressedBy(flow) == true || IsToNodePort(flow) || IsToEndpoint(flow);

        bool IsToNodePort(TrafficFlow flow) =>
            nodePorts.Contains((flow.Protocol, flow.Service?.Port ?? flow.Port)) && flow is not { Service: null, Target.Kind: TrafficEndKind.Pod };

        // Match by endpoint too: the records of an endpoint's node don't name the Service, and a headless Service has no address.
        bool IsToEndpoint(TrafficFlow flow) =>
            flow.Service is null && (endpoints.Contains((flow.Target.Address, flow.Port)) || endpoints.Contains((flow.Target.Address, null)));

        bool MatchesDomain(TrafficFlow flow) => target.Domain is { } domain && (flow.Lookup?.Name == domain || flow.Target.Domains.Contains(domain))
            || flow.Lookup is { } lookup && target.Service is { Versions: [.., var last] }
                && ClusterName.Means(lookup.Name, flow.Source.Namespace, last.Service);
    }

    private static Func<Attempt, bool> AddressFilter(IEnumerable<ConnectionEnd> ends)
    {
        var periods = ends.SelectMany(end => end.Addresses, (end, address) => (end.Period, address)).ToLookup(p => p.address, p => p.Period);
        return a => periods[a.Flow.Source.Address].Concat(periods[a.Flow.Target.Address]).Any(period => period.Contains(a.Time, Attempt.Tolerance));
    }

    /// <summary>Removes duplicates. Both nodes record a connection between them, but only the client's node knows the Service.</summary>
    private static IEnumerable<Attempt> Deduplicate(List<Attempt> attempts)
    {
        var sent = attempts.Where(IsClientSide).Select(KeyOf).ToHashSet();
        return attempts.Where(attempt => attempt.Flow.Lookup is not null || IsClientSide(attempt) || !sent.Contains(KeyOf(attempt)));

        static bool IsClientSide(Attempt a) => a.Flow.Service is not null || a.Node == a.Flow.Source.Node && a.Node != a.Flow.Target.Node;

        static (IpAddress, IpAddress, byte, ushort) KeyOf(Attempt a) =>
            (a.Flow.TranslatedSource ?? a.Flow.Source.Address, a.Flow.Target.Address, a.Flow.Protocol, a.Flow.Port);
    }

    /// <param name="nodes">The nodes that run the queried pods.</param>
    private async Task<DiagnosisResult> RunAsync(IEnumerable<NodeName> nodes)
    {
        // Query all nodes: an attempt that never arrived is known only to its client's node, and the client may run anywhere.
        var records = await source.QueryAsync(source.Nodes.Select(node => node.Name), EvidenceRoutes.Attempts, _ => source.Range with { OnlyFailed = true });
        var failed = Deduplicate([.. Attempt.Extract(records, source.Range)]).Where(filter).ToList();
        var notes = records.SelectMany(node => node.Value.Gaps, (node, gap) => (node.Key.Value, gap)).GroupBy(p => p.gap, p => p.Value)
            .Select(same => same.Key with { Text = $"{(same.Count() == 1 ? "Node" : "Each of the nodes")} {DiagnosisText.List(same)}: {same.Key.Text}." })
            .ToList();
        var (insidePods, podNotes) = await PodErrors.ReadAsync(source, nodes, Subjects);
        notes.AddRange(podNotes.Select(EvidenceGap.Always));
        var history = await ClientHistory.ReadAsync(source, failed);
        var connections = SurveyedConnection.Group(
            Deduplicate([.. failed.Where(attempt => attempt.Flow.Lookup is null), .. await FindAtRiskAsync(nodes, records, notes)]), history);
        new NoiseDetector(history, source.EndTime).Classify(connections);
        var ranking = new SurveyRanking(source.Range, source.EndTime, history);
        var candidates = ranking.Prioritize(connections);
        var diagnosed = new OrderedDictionary<RoutePlan, SurveyedConnection>(ReferenceEqualityComparer.Instance);
        foreach (var connection in candidates.Take(MaxConnections))
            diagnosed.Add(await new RoutePlanner(source, MaxSamples).PlanAsync(await ConnectionOfAsync(connection.Attempts)), connection);
        var errors = LookupErrors.Plan(failed, [], source.EndTime);
        var investigation = diagnosed.Count + errors.Count > 0 ? await Investigation.ReadAsync(source, [.. diagnosed.Keys]) : null;
        await (investigation?.ExplainAsync([.. diagnosed.Keys, .. errors], question: null) ?? Task.CompletedTask);
        foreach (var route in diagnosed.Keys.SelectMany(plan => plan.Routes))
            EndAbandonedAddresses(route);

        var (ranked, folded) = ranking.Rank(diagnosed, connections, errors);
        ImmutableArray<Incident> incidents = [.. ranked.Concat(insidePods).OrderBy(incident => (incident.To is not null, incident.FoldedAs is not null))];
        var unfolded = candidates.FindAll(connection => !folded.Any(line => line.Kind == connection.Noise));
        var prominent = incidents.RemoveAll(incident => incident.FoldedAs is not null);
        var (status, summary) = Summarize(prominent, isComplete: source.MissingNodes.Count == 0 && records.Values.All(node => node.HasRecords),
            hasFailures: unfolded.Exists(connection => connection.Failures.Count > 0), hasNoise: !folded.IsEmpty);
        ImmutableArray<string> truncation = candidates.Count <= MaxConnections ? [] :
        [
            $"Of {candidates.Count} connections, only {MaxConnections} were diagnosed, first those that worked until recently: "
            + "fabric observe --failed lists all failures.",
        ];
        var result = new DiagnosisResult(status, summary, source.Range.Since, source.EndTime, incidents, truncation,
            [.. source.MissingNodes.OrderBy(node => node.Key).Select(node => new UnresponsiveNode(node.Key, node.Value))])
        {
            SummaryCoversFirstIncident = prominent is [{ To: null }, .. var others] && others.All(other => other.To is not null),
            Folded = folded,
            MinorNotes = candidates.Skip(MaxConnections).Intersect(unfolded).Any() ? [] : truncation,
        };
        return Caveats.AddTo(result, [.. notes, .. investigation?.Gaps ?? [], .. source.Gaps]);
    }

    /// <summary>Ends each finding about a removed pod's address when the client stops using it. The address itself never works again.</summary>
    private void EndAbandonedAddresses(ClientRoute route)
    {
        for (var i = 0; i < route.Findings.Count; i++)
        {
            if (route.Frontends.IsEmpty && route.Findings[i] is { Cause: Cause.NoPod, Period.IsOpen: true, Failures.IsEmpty: false } lost)
                route.Findings[i] = lost with { Period = lost.Period with { To = StaleAddressFindings.AbandonedAt(route, lost.Failures, source.EndTime) } };
        }
    }

    /// <summary>Finds the connections that normally pass through faulty nodes, because some faults leave no record of failed attempts.</summary>
    private async Task<IEnumerable<Attempt>> FindAtRiskAsync(IEnumerable<NodeName> nodes, Dictionary<NodeName, NodeAttempts> records, List<EvidenceGap> notes)
    {
        var faulty = nodes.Distinct().Where(node => records.GetValueOrDefault(node)?.HasFaults == true).ToList();
        if (faulty.Count > MaxFaultyNodes)
            notes.Add(EvidenceGap.Always($"{faulty.Count} nodes have recorded faults, and {MaxFaultyNodes} of them were examined."));
        var evidence = await source.QueryAsync(faulty.Take(MaxFaultyNodes), EvidenceRoutes.Node, _ => source.Range);
        return Attempt.Extract(await source.QueryAsync(evidence.Keys, EvidenceRoutes.Attempts, _ => source.Range), source.Range)
            .Where(a => a.IsSuccess && filter(a)
                && evidence[a.Node].Faults.Any(fault => fault.Peer is null || fault.Peer == a.Flow.Source.Node || fault.Peer == a.Flow.Target.Node));
    }

    private async Task<ConnectionQuery> ConnectionOfAsync(List<Attempt> attempts)
    {
        var (last, clients) = (attempts[^1], new List<ConnectionEnd>());
        foreach (var group in attempts.GroupBy(attempt => attempt.Flow.Source.Address).OrderByDescending(group => group.Max(a => a.Time)).Take(MaxSamples))
        {
            var owners = (await _names.ResolveAddressAsync(group.Key)).Instances;
            clients.AddRange(owners.Where(end => owners.Length == 1 || group.Any(attempt => end.Period.Contains(attempt.Time, Attempt.Tolerance))));
        }
        var name = clients.Find(client => client.Pod is not null)?.Pod is { } pod ? Workloads.FromPodName(pod) : last.Flow.Source.WorkloadName;
        return new ConnectionQuery(new ResolvedEndpoint(name, [.. clients]), await _names.ResolveFlowTargetAsync(last.Flow), last.Protocol,
            last.RequestedPort == 0 ? null : last.RequestedPort);
    }

    private (DiagnosisStatus, string) Summarize(ImmutableArray<Incident> incidents, bool isComplete, bool hasFailures, bool hasNoise)
    {
        var since = $"since {DiagnosisText.Time(source.Range.Since)}";
        var healthy = isComplete ? DiagnosisStatus.Allowed : DiagnosisStatus.Unknown;
        return incidents.Where(incident => incident.To is null).ToList() switch
        {
            [var only] => (DiagnosisStatus.Fails, $"{(only.IsToResolver ? "DNS queries" : "Connections")} {scope} fail {only.PeriodText}: {only.Reason}."),
            [{ IsToResolver: true } first, ..] all =>
                (DiagnosisStatus.Fails, $"Connections {scope} fail for {all.Count} reasons. The first affects DNS queries: {first.Reason}."),
            [{ LastSuccess: { } worked } first, ..] all => (DiagnosisStatus.Fails,
                $"Connections {scope} fail for {all.Count} reasons. The first affects one that worked at {DiagnosisText.Time(worked)}: {first.Reason}."),
            [var first, ..] all => (DiagnosisStatus.Fails, $"Connections {scope} fail for {all.Count} reasons. The first: {first.Reason}."),
            _ when !incidents.IsEmpty =>
                (healthy, $"No connection {scope} is known to fail now, after {DiagnosisText.Count(incidents.Length, "incident")} {since}."),
            _ when hasFailures =>
                (DiagnosisStatus.Unknown, $"Attempts {scope} have failed {since}, and their cause is not known: fabric observe --failed lists them."),
            _ when hasNoise => (healthy, $"No application's connection {scope} is known to have failed {since}."),
            _ => (healthy, $"No failed connection {scope} was recorded {since}{(isComplete ? "" : ", but records are missing")}."),
        };
    }
}
