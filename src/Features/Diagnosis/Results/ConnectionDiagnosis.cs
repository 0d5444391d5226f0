using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Diagnoses why one source does or does not reach one destination.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
/// <param name="lookups">The connections to the DNS resolvers.</param>
/// <param name="errors">The resolvers' error responses.</param>
internal sealed class ConnectionDiagnosis(EvidenceSource source, RoutePlan plan, List<RoutePlan> lookups, List<RoutePlan> errors)
{
    private const int MaxLegs = 64, MaxHints = 3;

    private readonly List<ClientRoute> _activeRoutes = plan.Routes.FindAll(route => route.Client.Period.IsOpen);
    private readonly List<Attempt> _successes = SuccessesOf(plan);

    private bool IsLookupUnchecked =>
        plan.Connection.Target.Domain is not null && lookups.Count == 0 && !_activeRoutes.Exists(route => route.Probe is { Lookups.IsEmpty: false });

    private string From => plan.Connection.Source.Name;

    private string To =>
        plan.Connection.Target.Name + (plan.Routes.Count == 0 ? "" : $" ({string.Join(", ", plan.Routes.Select(r => r.PortName).Distinct())})");

    /// <param name="ns">The default namespace. Unless it was given explicitly, the destination defaults to the source's namespace instead.</param>
    /// <param name="probeUser">The user in whose name the experiments of <c>--probe</c> are journalled; null to run none.</param>
    /// <exception cref="UnknownNameException">A name matched nothing in the time range.</exception>
    /// <exception cref="CommandException">The arguments don't describe a valid connection.</exception>
    public static async Task<DiagnosisResult> DiagnoseAsync(EvidenceSource source, string from, string to, (string Name, bool IsExplicit) ns,
        PacketProtocol? protocol, ushort? port, bool isEstablished = false, string? probeUser = null)
    {
        var names = new NameResolver(source);
        var clients = await names.ResolveSourceAsync(EndpointName.Parse(from, ns.Name));
        var target = EndpointName.Parse(to, ns.IsExplicit ? ns.Name : clients.Instances[^1].Namespace ?? ns.Name);
        port = target.ResolvePort(port);
        if (protocol == PacketProtocol.Icmp && port is not null)
            throw new CommandException(ExitCode.Usage, "a ping has no port: leave out --port or --proto icmp");
        if (probeUser is not null && !source.IsPresent)
            throw new CommandException(ExitCode.Unreachable, "--probe needs the running agents, and only their files could be read");
        try
        {
            var resolved = await names.ResolveTargetAsync(target, port, clients.Instances);
            return await DiagnoseAsync(source, new ConnectionQuery(clients, resolved, protocol, port, isEstablished) { Scheme = target.Scheme }, probeUser);
        }
        catch (UnknownNameException e) when (e.IsHidden || target.Kind is EndpointKind.Any or EndpointKind.Service or EndpointKind.Domain)
        {
            // The client may look up the same unknown name. It then never connects, so the destination is also hidden from a namespace-scoped user.
            var unresolved = new ResolvedEndpoint($"{target}", [])
            {
                Domain = target.Kind == EndpointKind.Domain ? target.Name : $"{target.Name}.{target.Namespace}",
                ServiceName = target.Name.Split('.')[0],
            };
            var query = new ConnectionQuery(clients, unresolved, protocol, port);
            if (await DiagnoseAsync(source, query, target.Kind == EndpointKind.Domain ? probeUser : null) is { IsFailing: true } result
                && (e.IsHidden || result.Incidents.Any(incident => incident is { Cause: Cause.Lookup or Cause.OtherAddress, To: null })))
                return result;
            throw;
        }
    }

    private static async Task<DiagnosisResult> DiagnoseAsync(EvidenceSource source, ConnectionQuery connection, string? probeUser)
    {
        var plan = await new RoutePlanner(source, MaxLegs).PlanAsync(connection);
        var prober = probeUser is null ? null : await Prober.StartAsync(source, plan, probeUser);
        var lookups = await DnsRoutes.ToResolversAsync(source, plan);
        var upstreams = await DnsRoutes.ToUpstreamsAsync(source, plan, lookups);
        if (prober is not null && await prober.ResolveAsync(plan) is { } target)
            plan = await new RoutePlanner(source, MaxLegs).PlanAsync(connection with { Target = target });
        var investigation = await Investigation.ReadAsync(source, [plan, .. lookups, .. upstreams]);
        await (prober?.AddToAsync([plan, .. lookups]) ?? Task.CompletedTask);
        var errors = LookupErrors.Plan(DnsRoutes.FailedLookups(plan), SuccessesOf(plan), source.EndTime);
        await (prober?.AddToAsync(errors) ?? Task.CompletedTask);
        await investigation.ExplainAsync([plan, .. lookups, .. upstreams, .. errors], question: plan);
        var result = new ConnectionDiagnosis(source, plan, lookups, errors).BuildResult(investigation.Gaps);
        return prober is null ? result : result.CanProbe ? result with { Probes = await prober.ResultsAsync() }
            : result with { Notes = result.Notes.Add("Nothing was probed: the source must be a node, or a running pod on the default network.") };
    }

    private static List<Attempt> SuccessesOf(RoutePlan plan) =>
        [.. plan.Routes.SelectMany(route => route.Attempts, (_, p) => p.Attempt).Where(attempt => attempt is { IsSuccess: true, IsProbe: false })];

    private static bool FailsCompletely(ClientRoute route)
    {
        var ongoing = route.Findings.FindAll(finding => finding.Period.IsOpen && !finding.IsPartial);
        return ongoing.Count > 0 && route.Legs.TrueForAll(leg => !leg.Period.IsOpen || ongoing.Exists(finding => finding.AppliesTo(leg)));
    }

    private DiagnosisResult BuildResult(List<EvidenceGap> gaps)
    {
        var incidents = LookupIncidents().Concat(Incidents.Of([plan], source.Range.Since))
            .OrderByDescending(incident => (incident.To ?? DateTimeOffset.MaxValue, incident.Cause == Cause.DnsPolicy)).ToList();
        var (missing, formerNodes) = MissingEvidence.Of(source, plan, lookups);
        var isGone = !plan.Connection.Source.Instances.Any(client => client.Period.IsOpen && !client.Addresses.IsEmpty);
        var (status, summary) = isGone ? SummarizeNoPod(incidents)
            : incidents is [{ To: null } first, ..] ? SummarizeFailing(first)
            : SummarizeNotFailing(incidents, missing);
        var result = new DiagnosisResult(status, summary, source.Range.Since, source.EndTime, [.. incidents], [], missing)
        {
            SummaryCoversFirstIncident = status is DiagnosisStatus.Fails or DiagnosisStatus.Partly && incidents.Count > 0,
            Scope = status == DiagnosisStatus.Works ? DescribeScope() : null,
            CanProbe = _activeRoutes.Exists(route => route.Client is { Node: not null, Network: null }),
        };
        EvidenceGap[] all = [.. plan.Notes, .. gaps, .. formerNodes, .. Notes(status).Select(EvidenceGap.Always), .. source.Gaps];
        return Caveats.AddTo(result, all, _activeRoutes.Max(route => route.LastAttemptTime));
    }

    private string DescribeScope() => _activeRoutes.Exists(route => route.Probe is { Observed.IsEmpty: false })
        ? "This covers the transport and the first bytes of a few connections, and not the rest of the application's answers."
        : "This covers only the transport, and not TLS or the application's answers.";

    private IEnumerable<Incident> LookupIncidents()
    {
        var domain = plan.Connection.Target.Domain;
        return Incidents.Of(lookups, source.Range.Since).Where(incident => incident.Attempts > 0 || incident.Cause != Cause.Mtu && domain is not null)
            .Select(incident => incident with
            {
                Reason = $"its DNS lookup fails: {incident.Reason}", IsDnsFailure = true,
                Evidence = incident.Evidence.Insert(0, $"The DNS lookup uses {DiagnosisText.List(incident.Connections)}."),
            })
            .Concat(Incidents.Of(errors, source.Range.Since)).Where(IsNeeded);

        // Without a domain name in the query, ignore a DNS failure during which the client connected: it did not need the lookup.
        bool IsNeeded(Incident incident) => domain is not null || !_successes.Exists(success => PeriodOf(incident).Contains(success.Time, -Attempt.Tolerance));
    }

    private static Period PeriodOf(Incident incident) => new(incident.From ?? DateTimeOffset.MinValue, incident.To ?? DateTimeOffset.MaxValue);

    /// <summary>Joins incidents that overlap, because the client saw one outage. They are ordered by their ends, the latest first.</summary>
    private static List<Incident> MergeOverlapping(List<Incident> incidents)
    {
        var outages = new List<Incident>();
        foreach (var incident in incidents)
        {
            if (outages is not [.., var later] || PeriodOf(incident).To < PeriodOf(later).From)
                outages.Add(incident);
            else if (PeriodOf(incident).From < PeriodOf(later).From)
                outages[^1] = later with { From = incident.From };
        }
        return outages;
    }

    private (DiagnosisStatus, string) SummarizeNoPod(List<Incident> incidents)
    {
        if (plan.Connection.Source.Instances.Where(client => !client.Period.IsOpen).Max(client => (DateTimeOffset?)client.Period.To) is not { } end)
            return (DiagnosisStatus.Gone, $"{From} has not started: none of its pods has an address.");
        if (incidents is [var last, ..] && end - last.To < Attempt.Tolerance)
            return (DiagnosisStatus.Fails, $"{From} could not reach {To} {last.PeriodText}, when its pod ended: {last.Reason}.");
        var attempts = DiagnosisText.Count(_successes.Sum(success => success.Count), "attempt");
        return (DiagnosisStatus.Gone, $"{From} has had no pod since {DiagnosisText.Time(end)}. Until then, {attempts} to reach {To} succeeded.");
    }

    private (DiagnosisStatus, string) SummarizeFailing(Incident incident)
    {
        var passed = _activeRoutes.SelectMany(route => route.Attempts.Where(p => p.Attempt.IsSuccess && route.Findings.Exists(f =>
            f is { Cause: Cause.Policy or Cause.Dropped, Period.IsOpen: true } && f.Leg == p.Leg
            && f.Period.Contains(p.Attempt.Time, -2 * Attempt.Tolerance)))).ToList();
        if (incident is { Cause: Cause.Policy or Cause.Dropped, IsDnsFailure: false } && passed.Count > 0)
        {
            var last = DiagnosisText.Time(passed.Max(p => p.Attempt.Time));
            return (DiagnosisStatus.Partly, $"{From} still reached {To} at {last}, although {incident.PeriodText} {incident.Reason}. Run fabric verify.");
        }
        var lookupRoutes = lookups.SelectMany(lookup => lookup.Routes).Where(route => route.Client.Period.IsOpen).ToList();
        return _activeRoutes.TrueForAll(FailsCompletely) && !plan.IsTruncated || incident.Cause == Cause.Lookup
            || incident.IsDnsFailure && lookupRoutes.TrueForAll(FailsCompletely)
            ? (DiagnosisStatus.Fails, $"{From} can't reach {To} {incident.PeriodText}: {incident.Reason}.")
            : (DiagnosisStatus.Partly, $"Some connections from {From} to {To} fail {incident.PeriodText}: {incident.Reason}.");
    }

    private (DiagnosisStatus, string) SummarizeNotFailing(List<Incident> incidents, ImmutableArray<UnresponsiveNode> missing)
    {
        if (source.Team is { } team && plan.Routes.Count == 0)
        {
            var involvesTeam = TeamRouteFilter.BelongsToTeam(plan.Connection.Source, team) || TeamRouteFilter.BelongsToTeam(plan.Connection.Target, team);
            return (DiagnosisStatus.Unknown, involvesTeam
                ? $"No attempt from {From} to {To} was recorded. Try to connect, and ask again."
                : $"Neither {From} nor {To} is in namespace {team.Namespace}. Ask about one of its pods or Services.");
        }
        if (plan.Routes.Count == 0)
            return (DiagnosisStatus.Fails, $"{From} can't reach {To}: they have no addresses of the same IP family.");
        var earlier = MergeOverlapping(incidents) switch
        {
            [] => "",
            [var only] => $" It failed {only.PeriodText}.",
            [var last, ..] all => $" It failed {all.Count} times, last {last.PeriodText}.",
        };
        var legs = _activeRoutes.SelectMany(route => route.Legs).Where(leg => leg.Period.IsOpen).ToList();
        var unknown = !missing.IsEmpty ? $"the evidence of {DiagnosisText.List(missing.Select(node => node.Node.Value))} is missing"
            : legs.Count == 0 && source.Team is not null ? "no attempt to its present addresses was recorded"
            : legs.Count == 0 ? "the destination's addresses are not known"
            : legs.Exists(leg => !leg.IsFullyTraced) ? "its packets could not be traced through the pod network" : null;
        if (unknown is not null)
            return (DiagnosisStatus.Unknown, $"It is not known whether {From} reaches {To}: {unknown}.{earlier}");
        var successes = new SuccessProof(source, _activeRoutes);
        var proof = successes.Describe();
        var probed = _activeRoutes.Exists(route => route.Attempts.Exists(p => p.Attempt is { IsProbe: true, IsSuccess: true })) ? " The probe connected." : "";
        var doubt = _activeRoutes.SelectMany(route => route.Doubts).FirstOrDefault() ?? (proof is null ? null : successes.FindDoubt());
        if (doubt is not null)
        {
            return (DiagnosisStatus.Allowed,
                $"It is not certain that connections from {From} to {To} work: {doubt}.{(proof is null ? "" : $" So far, {proof}.")}{probed}{earlier}");
        }
        if (proof is null)
        {
            return (DiagnosisStatus.Allowed,
                $"{From} is allowed to reach {To}, but no new connection was observed{(earlier.Length > 0 ? " since the failure" : "")}.{probed}{earlier}");
        }
        if (successes.IsWaiting())
        {
            return (DiagnosisStatus.Allowed, $"{From} connects to {To}: {proof}. Its data is acknowledged, and no reply has been seen yet, "
                + $"which is normal for a long poll or a protocol without replies.{earlier}");
        }
        return plan.IsTruncated || IsLookupUnchecked
            ? (DiagnosisStatus.Allowed, $"No failure from {From} to {To} is known, and {proof}. Parts of the path were not checked.{earlier}")
            : (DiagnosisStatus.Works, $"{From} reaches {To}{(earlier.Length > 0 ? " again" : "")}: {proof}.{earlier}");
    }

    private IEnumerable<string> Notes(DiagnosisStatus status)
    {
        foreach (var note in _activeRoutes.SelectMany(route => route.BlindSpots).Distinct())
            yield return note;
        foreach (var note in status is DiagnosisStatus.Works or DiagnosisStatus.Allowed ? new SuccessProof(source, _activeRoutes).Notes() : [])
            yield return note;
        foreach (var hint in status is DiagnosisStatus.Allowed or DiagnosisStatus.Works or DiagnosisStatus.Unknown
            ? _activeRoutes.SelectMany(route => route.Hints).Distinct().Take(MaxHints) : [])
            yield return hint;
        // Behind another node's node port, only the endpoint's node knows which endpoint was chosen.
        var idle = _activeRoutes.SelectMany(route => route.Legs).Where(leg => leg.Period.IsOpen
            && !_successes.Exists(a => a.Flow.Target.Address == leg.Address) && !leg.TargetAttempts.Exists(arrival => arrival.IsSuccess));
        if (status == DiagnosisStatus.Works && idle.Select(leg => $"{leg.Target}").ToList() is [_, ..] unused)
            yield return $"No attempt to {DiagnosisText.List(unused)} was observed. The rules allow it.";
        if (IsLookupUnchecked)
            yield return "The DNS lookup was not checked, because the client's resolver is not known.";
        var targets = plan.Connection.Target.Instances.SelectMany(end => end.Addresses).ToHashSet();
        var others = plan.Attempts.Where(a =>
            !a.IsSuccess && targets.Contains(a.Flow.Target.Address) && !plan.Routes.Exists(route => route.Port == a.Flow.Port));
        if (plan.Connection.Port is null && others.Select(a => a.Flow.PortName).ToList() is [_, ..] ports)
            yield return $"Attempts to {DiagnosisText.List(ports)} have failed: ask with --port.";
        var otherProtocols = plan.Attempts.Where(a => !a.IsSuccess && targets.Contains(a.Flow.Target.Address) && a.Flow.Port == plan.Connection.Port
            && !plan.Routes.Exists(route => route.Protocol == a.Protocol));
        if (plan.Connection.Protocol is null && otherProtocols.Select(a => a.Flow.PortName).ToList() is [_, ..] protocols)
            yield return $"Attempts to {DiagnosisText.List(protocols)} have failed: ask with --proto.";
    }
}
