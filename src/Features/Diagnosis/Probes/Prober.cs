using System.Collections.Immutable;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.Diagnosis.Causes;
using Fabric.DomainNames;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Asks the clients' agents for the experiments of <c>fabric why --probe</c>, and adds the results to the routes.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class Prober(EvidenceSource source, List<(ClientRoute Route, Task<ProbeResult> Result)> probes)
{
    private const int MaxRoutes = 3, MaxResolvers = 2, MaxTracedServers = 4;

    /// <summary>The client's own attempts of this age give the verdict, and the probe only helps to explain it.</summary>
    private static readonly TimeSpan s_recent = TimeSpan.FromSeconds(15);

    /// <summary>Returns once the experiments have begun.</summary>
    public static async Task<Prober> StartAsync(EvidenceSource source, RoutePlan plan, string user)
    {
        var routes = plan.Routes.Where(route => route.Client is { Period.IsOpen: true, Node: not null, Network: null })
            .OrderByDescending(route => route.Attempts.FindLast(p => !p.Attempt.IsSuccess).Attempt?.Time).DistinctBy(KeyOf).Take(MaxRoutes).ToList();
        await NodeEnds.FindTargetNodesAsync(source, routes);
        var evidence = await source.QueryAsync(routes.SelectMany(route => route.Nodes), EvidenceRoutes.Node, _ => source.Range);
        var dns = (await new NameResolver(source).FindClusterDnsAsync())?.Service;
        var probes = new List<(ClientRoute, Task<ProbeResult>)>();
        foreach (var route in routes)
        {
            NodeEnds.ResolvePods(route, evidence);
            // The servers' firewalls are traced meanwhile. Their cases get the cached answers.
            foreach (var leg in LegsOf(route).Take(MaxTracedServers))
                _ = CaseReader.ViewServerAsync(source, route, leg, traces: true);
            var pod = new Facts(source, evidence).StatesOf(route.Client).LastOrDefault();
            probes.Add((route, RunAsync(source, route, WithResolvers(RequestFor(source, plan, route, pod, user), plan, route, dns))));
        }
        return new Prober(source, probes);
    }

    /// <summary>The destination with the addresses that the clients themselves get for its name; null unless the plan lacks them.</summary>
    public async Task<ResolvedEndpoint?> ResolveAsync(RoutePlan plan)
    {
        if (plan.Connection.Target is var target && !IsExternalName(target) || probes.TrueForAll(probe => IsInUse(source, probe.Route)))
            return null;
        var reports = (await ResultsAsync()).Select(result => result.Report).OfType<ProbeReport>();
        var answers = reports.SelectMany(report => report.Lookups.FirstOrDefault(lookup => !lookup.Addresses.IsEmpty)?.Addresses ?? []).Distinct().ToList();
        // With a note, the addresses are those that this command's resolver gave.
        var kept = target.Instances.RemoveAll(end => target.Note is not null && !plan.Attempts.Exists(a => end.Addresses.Contains(a.Flow.Target.Address)));
        var added = answers.Except(kept.SelectMany(end => end.Addresses))
            .Select(address => new ConnectionEnd(source.OwnerOf(address)?.Name, null, [address], Period.Always));
        return answers.Count == 0 ? null : target with { Instances = [.. kept, .. added], Note = null };
    }

    public async Task<ImmutableArray<ProbeResult>> ResultsAsync() => [.. await Task.WhenAll(probes.Select(probe => probe.Result))];

    /// <summary>Gives each route its client's report. Where the client has no recent attempt of its own, the probe's stands in.</summary>
    public async Task AddToAsync(IEnumerable<RoutePlan> plans)
    {
        foreach (var (probed, result) in probes)
        {
            if ((await result).Report is not { } report)
                continue;
            foreach (var (plan, route) in plans.SelectMany(plan => plan.Routes, (plan, route) => (plan, route)))
            {
                var isSameClient = route.Client.Addresses.Contains(probed.Source) && route.Client.Period.IsOpen && route.Probe is null;
                if (!isSameClient || plan.Role == PlanRole.Upstream || plan.Role == PlanRole.Connection && KeyOf(route) != KeyOf(probed))
                    continue;
                route.Probe = report;
                if (plan.Role == PlanRole.Connection)
                    AddConnections(plan, route, report);
                else if (plan.Role == PlanRole.Resolver && route.Protocol == PacketProtocol.Udp)
                    AddAttempts(route, [.. report.Lookups.Select(lookup => (lookup.Resolver, lookup.Outcome))]);
            }
        }
    }

    private static (IpAddress, PacketProtocol, ushort) KeyOf(ClientRoute route) => (route.Source, route.Protocol, route.Port);

    private static bool IsExternalName(ResolvedEndpoint target) =>
        target is { Domain: not null, Service: null } && target.Instances.All(end => end.Pod is null);

    private static bool IsInUse(EvidenceSource source, ClientRoute route) => source.EndTime - route.LastAttemptTime < s_recent;

    /// <summary>The current targets, those with the latest failures first.</summary>
    private static IEnumerable<Leg> LegsOf(ClientRoute route) => route.Legs.Where(leg => leg.Period.IsOpen)
        .OrderByDescending(leg => route.Attempts.FindLast(p => p.Leg == leg) is ({ } last, _) ? (last.IsSuccess ? 1 : 2, last.Time) : default);

    private static ProbeRequest RequestFor(EvidenceSource source, RoutePlan plan, ClientRoute route, PodRecord? pod, string user)
    {
        var target = plan.Connection.Target;
        var dialled = route.Frontends.TakeLast(1).Select(frontend => new ProbeEndpoint(frontend, route.Port));
        var endpoints = LegsOf(route).Select(leg => new ProbeEndpoint(leg.Dialled, leg.Dialled == leg.Address ? leg.Port : route.Port));
        var hasAlias = HostAliases.Find(pod, target) is not null;
        // Without targets, the agent tries the addresses that the pod gets for the name.
        var usesAnswer = IsExternalName(target) && !hasAlias && !IsInUse(source, route);
        var service = target is { Address: null, Service.Versions: [.., var last] } ? $"{last.Service.Name}.{last.Service.Namespace}.svc" : null;
        return new ProbeRequest(user, route.Source, route.Port)
        {
            IsTcp = route.Protocol == PacketProtocol.Tcp,
            Targets = usesAnswer ? [] : [.. dialled.Concat(endpoints).Distinct().Take(ProbeRequest.MaxTargets)],
            Name = hasAlias ? null : target.Domain ?? service,
            TracesRoute = usesAnswer || LegsOf(route).FirstOrDefault() is { Target.Pod: null },
            IsClientsName = target.Domain is not null,
            ExpectsTls = plan.Connection.ExpectsTls || plan.Connection.Scheme is null && route.Port is 443 or 8443,
        };
    }

    private static ProbeRequest WithResolvers(ProbeRequest request, RoutePlan plan, ClientRoute route, ServiceTimeline? dns)
    {
        var ofCluster = dns?.Versions[^1].Service.Addresses.Select(frontend => frontend.Address).ToList() ?? [];
        // A node's own network has the queries of all its programs. A denied query is recorded with the endpoint's address.
        var asked = plan.Attempts.Where(a => a is { RequestedPort: DnsLayout.DnsPort, Flow: { Lookup: null, Source.Pod: not null } })
            .Where(a => route.Client.Addresses.Contains(a.Flow.Source.Address)).Select(a => a.Flow.RequestedAddress).Reverse()
            .Except(dns?.Endpoints.Select(endpoint => endpoint.Address) ?? []).Take(MaxResolvers).ToList();
        var resolvers = asked.Count > 0 ? asked : [.. ofCluster.Take(1)];
        var replicas = from endpoint in dns?.Endpoints ?? []
                       where endpoint is { Period.IsOpen: true, State: EndpointState.Ready, Port.Protocol: PortRange.Udp }
                       where resolvers.Intersect(ofCluster).Any(resolver => resolver.IsV6 == endpoint.Address.IsV6)
                       select new ProbeEndpoint(endpoint.Address, endpoint.Port!.Port);
        return request.Name is null ? request
            : request with { Resolvers = [.. resolvers], ResolverReplicas = [.. replicas.Distinct().Take(ProbeRequest.MaxResolvers - MaxResolvers)] };
    }

    private static async Task<ProbeResult> RunAsync(EvidenceSource source, ClientRoute route, ProbeRequest request)
    {
        var json = JsonSerializer.Serialize(request, EvidenceResultJson.Default.ProbeRequest);
        try
        {
            return new ProbeResult($"{route.Client}", null, await source.RequestAsync(route.Client.Node!.Value,
                $"{ProbeRequest.Path}?{ProbeRequest.Parameter}={Uri.EscapeDataString(json)}", EvidenceResultJson.Default.ProbeReport));
        }
        catch (CommandException e)
        {
            return new ProbeResult($"{route.Client}", $"{route.Client.Node}: {e.Message.Split('\n')[0]}", null);
        }
    }

    private static TrafficEnd EndOf(ConnectionEnd end, IpAddress address) =>
        new(address, end.Pod is not null ? TrafficEndKind.Pod : end.Node is null ? TrafficEndKind.External : TrafficEndKind.Node, end.Node)
        {
            Namespace = (end.Pod ?? end.HostPod)?.Split('/')[0], Pod = end.Pod?.Split('/')[^1],
        };

    private void AddConnections(RoutePlan plan, ClientRoute route, ProbeReport report)
    {
        var isUnused = !plan.Attempts.Exists(a => route.Client.Addresses.Contains(a.Flow.Source.Address) && source.EndTime - a.Time < s_recent
            && (a.Flow.Lookup is not null || route.Includes(a)));
        if (report.Lookups.Any(lookup => lookup.Addresses.Any(plan.HasAddress)) && plan.Connection.Target.Note is { } note)
            plan.Notes.Remove(EvidenceGap.Always(note));
        var own = report.Lookups.RemoveAll(lookup => lookup.IsReplica);
        if (isUnused && plan.Connection.Target.Domain is not null && own is [{ Error: { } error } first, ..] && own.All(lookup => lookup.Addresses.IsEmpty))
        {
            var resolver = EndOf(new ConnectionEnd(source.OwnerOf(first.Resolver)?.Name, null, [], Period.Always), first.Resolver);
            var flow = new TrafficFlow(EndOf(route.Client, route.Source), resolver, PortRange.Udp,
                DnsLayout.DnsPort) { Lookup = new FailedLookup(first.Name, error) };
            plan.Attempts.Add(new Attempt(route.Client.Node!.Value, flow, TrafficOutcome.DnsError, source.EndTime, 0) { IsProbe = true });
        }
        AddAttempts(route, [.. report.Connections.Select(probe => (probe.Address, probe.Outcome))]);
    }

    private void AddAttempts(ClientRoute route, List<(IpAddress Address, ProbeOutcome Outcome)> results)
    {
        var legs = route.Legs.FindAll(leg => leg.Period.IsOpen);
        foreach (var (address, outcome) in results)
        {
            var leg = legs.Find(candidate => candidate.Dialled == address);
            // The Service's own address says something only if each of its endpoints has answered, and it has not.
            var isOfProxy = route.Frontends.Contains(address) && outcome != ProbeOutcome.Answered
                && results.TrueForAll(other => other.Outcome == ProbeOutcome.Answered || !legs.Exists(endpoint => endpoint.Address == other.Address));
            if (leg is null && !isOfProxy || route.Attempts.Exists(p => (leg is null || p.Leg is null || p.Leg == leg) && IsRecent(p.Attempt)))
                continue;
            var target = leg is null ? new TrafficEnd(address, TrafficEndKind.External) : EndOf(leg.Target, leg.Address);
            var flow = new TrafficFlow(EndOf(route.Client, route.Source), target, (byte)route.Protocol, leg?.Port ?? route.Port);
            route.Attempts.Add((new Attempt(route.Client.Node!.Value, flow, OutcomeOf(outcome), source.EndTime, 0) { IsProbe = true }, leg));
        }

        bool IsRecent(Attempt attempt) => !attempt.IsProbe && source.EndTime - attempt.Time < s_recent;

        static TrafficOutcome OutcomeOf(ProbeOutcome outcome) => outcome switch
        {
            ProbeOutcome.Answered => TrafficOutcome.Established,
            ProbeOutcome.Refused => TrafficOutcome.Refused,
            ProbeOutcome.Unanswered => TrafficOutcome.Unanswered,
            ProbeOutcome.Unreachable => TrafficOutcome.Unreachable,
            ProbeOutcome.NotSent => TrafficOutcome.Untracked,
        };
    }
}
