using Fabric.CommandLine;
using Fabric.DomainNames;
using Fabric.FlowRecords;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Explains failed lookups of the cluster's own names with the Services that they stand for.</summary>
internal static class ClusterNames
{
    private const int MaxExplained = 8;

    /// <summary>Whether a name has one of the forms in which pods ask for a Service of this name, in any namespace.</summary>
    public static bool MayMean(string asked, string service) => Parse(asked, "") is (var name, _, _) && name == service;

    public static bool Means(string asked, string? clientNamespace, ServiceRecord service) =>
        Parse(asked, clientNamespace ?? "") is (var name, var ns, _) && (name, ns) == (service.Name, service.Namespace);

    public static async Task<List<Incident>> ExplainAsync(EvidenceSource source, IEnumerable<Incident> incidents)
    {
        var (explained, remaining) = (new List<Incident>(), MaxExplained);
        foreach (var incident in incidents)
            explained.Add(incident is { FailedLookup: { } flow } && remaining-- > 0 ? await ExplainAsync(source, incident, flow) : incident);
        return explained;
    }

    /// <summary>Only the cluster's DNS knows a Service's name, so asking another server is the fault, whatever becomes of the query.</summary>
    public static async Task ExplainResolversAsync(EvidenceSource source, RoutePlan plan, List<RoutePlan> lookups)
    {
        // A node-local cache forwards to the cluster's DNS.
        var foreign = lookups.FindAll(lookup => lookup.Connection.Target is { Service: null, Address: { } address, Instances: [{ Node: null }] }
            && !NodeLocalServices.MayUse(address, DnsLayout.DnsPort));
        if (plan.Connection.Target.Service is null || foreign.Count == 0 || await FindClusterDnsAsync(source) is not { } dns)
            return;
        foreach (var route in foreign.SelectMany(lookup => lookup.Routes))
        {
            for (var i = 0; i < route.Findings.Count; i++)
            {
                if (route.Findings[i] is { Cause: not Cause.Policy, Leg: { } leg } finding)
                {
                    route.Findings[i] = finding with
                    {
                        Reason = $"it asks {leg.Address}, which is not the cluster's DNS, and {finding.Reason}",
                        Evidence = [$"The cluster's DNS is {Describe(dns)}."],
                        LikelyCause = "The client's configuration, or the kubelet's clusterDNS, names another cluster's or a former resolver.",
                        Remedy = new Remedy($"Let the client ask {Describe(dns)}."),
                    };
                }
            }
        }
    }

    private static async Task<ServiceRecord?> FindClusterDnsAsync(EvidenceSource source) =>
        (await new NameResolver(source).FindClusterDnsAsync())?.Service?.Versions[^1].Service;

    private static string Describe(ServiceRecord dns) => DiagnosisText.List(dns.Addresses.Select(frontend => $"{frontend.Address}"), "or");

    /// <returns>Null for a name that is not the cluster's. The host is a pod's name below a headless Service.</returns>
    private static (string Service, string Namespace, string? Host)? Parse(string name, string clientNamespace) => name.Split('.') switch
    {
        [var service] => (service, clientNamespace, null),
        [var service, var ns] => (service, ns, null),
        [var service, var ns, "svc", ..] => (service, ns, null),
        [var host, var service, var ns, "svc", ..] => (service, ns, host),
        _ => null,
    };

    private static async Task<Incident> ExplainAsync(EvidenceSource source, Incident incident, TrafficFlow flow)
    {
        var (lookup, clientNamespace) = (flow.Lookup!, flow.Source.Namespace ?? "default");
        if (lookup.Error is not (FailedLookup.NoSuchName or FailedLookup.NoAddress) || Parse(lookup.Name, clientNamespace) is not var (name, ns, host))
            return incident;
        // To a team (a namespace-scoped user), another namespace's Service looks like one that does not exist.
        if (source.IsHidden(ns))
            return incident;
        var timeline = await ReadAsync(source, name, ns);
        // Two labels may also be a pod and its headless Service.
        if (timeline is { Versions.IsEmpty: true } && lookup.Name.Count('.') == 1
            && await ReadAsync(source, ns, clientNamespace) is { Versions: [_, ..] } parent)
            (timeline, host) = (parent, name);
        if (timeline is not { RecordedSince: not null })
            return incident;
        var end = incident.To ?? source.EndTime;
        if (timeline.Versions.LastOrDefault(version => version.Period.Contains(incident.From ?? end) || version.Period.Contains(end)) is not { } current)
            return WithoutService(incident, lookup, timeline, name, ns);
        if (await FindClusterDnsAsync(source) is { } dns && flow.Target.Node is null && !dns.Addresses.Any(frontend => frontend.Address == flow.Target.Address)
            && !NodeLocalServices.MayUse(flow.Target.Address, flow.Port))
        {
            return Explain(incident, $"the client asks {flow.Target.Address}, which is not the cluster's DNS",
                $"Let the client ask {Describe(dns)}: check its dnsPolicy, its dnsConfig and its own settings.");
        }
        return WithService(incident, lookup, timeline, current.Service, host);
    }

    private static Task<ServiceTimeline?> ReadAsync(EvidenceSource source, string name, string ns) =>
        new NameResolver(source).TimelineAsync(new EndpointName(EndpointKind.Service, ns, name));

    private static Incident WithoutService(Incident incident, FailedLookup lookup, ServiceTimeline timeline, string name, string ns)
    {
        if (timeline.Versions is [_, ..])
            return Explain(incident, $"Service {ns}/{name} did not exist then", "Create the Service again.") with { Changes = timeline.Changes };
        var elsewhere = timeline.Suggestions.Where(key => key.EndsWith($"/{name}", StringComparison.Ordinal))
            .Select(key => $"{name}.{key.Split('/')[0]}").ToList();
        // Two labels are more often a domain than a Service and its namespace.
        if (lookup.Name.Count('.') == 1 && timeline.Suggestions.IsEmpty)
            return incident;
        // A StatefulSet's pod has a name only below its headless Service.
        var parents = timeline.Suggestions.Select(key => key.Split('/'))
            .Where(key => key[0] == ns && PodNames.BelongsTo(name, EndpointKind.StatefulSet, key[1]));
        elsewhere.AddRange(parents.Select(key => $"{name}.{key[1]}.{ns}.svc"));
        var similar = elsewhere.Count > 0 ? elsewhere : [.. UnknownNameException.FindSimilarNames(name, timeline.Suggestions)];
        return Explain(incident, $"namespace {ns} has no Service {name}",
            similar.Count > 0 ? $"Did the client mean {DiagnosisText.List(similar, "or")}?" : "Check the name and the namespace, or create the Service.");
    }

    private static Incident WithService(Incident incident, FailedLookup lookup, ServiceTimeline timeline, ServiceRecord service, string? host)
    {
        if (IpAddress.TryParse(service.ExternalName, null, out var address))
        {
            return Explain(incident, $"the externalName of Service {service.Key} is the address {address}, which DNS takes for a name",
                "Use a Service without a selector, and an EndpointSlice with that address.");
        }
        if (service.ExternalName is { } alias)
            return Explain(incident, $"Service {service.Key} is an alias of {alias}", $"Check that {alias} is a full domain name, and resolves.");
        var time = incident.From + (incident.To - incident.From) / 2 ?? incident.To ?? DateTimeOffset.MaxValue;
        var endpoints = timeline.Endpoints.Where(endpoint => endpoint.Period.Contains(time)).ToList();
        var unready = endpoints.Where(endpoint => endpoint.State != EndpointState.Ready).Select(endpoint => $"{endpoint.Address}").ToList();
        var isEmpty = endpoints.TrueForAll(endpoint => endpoint.State != EndpointState.Ready);
        if (service.Addresses.IsEmpty && (isEmpty || host is not null && unready.Count > 0))
        {
            return unready.Count == 0 ? Explain(incident, $"the headless Service {service.Key} has no endpoint", "Compare its selector with the pods' labels.")
                : Explain(incident, $"the headless Service {service.Key} publishes only ready pods",
                    "If the pods need each other to become ready, set the Service's publishNotReadyAddresses to true.") with
                {
                    Evidence = incident.Evidence.Add($"Not ready: {DiagnosisText.List(unready)}."),
                };
        }
        var hasOtherDomain = lookup.Name.Split(".svc.") is [_, not "cluster.local"];
        return incident with
        {
            Evidence = incident.Evidence.Add($"Service {service.Key} exists."),
            LikelyCause = host is not null ? $"No pod has the hostname {host} and the subdomain {service.Name}, or the StatefulSet's serviceName is another."
                : hasOtherDomain || lookup.Name.EndsWith(".cluster.local", StringComparison.Ordinal)
                    ? "The cluster has another domain than the name ends with, or its DNS server can't watch Services."
                    : "The client's search list lacks the cluster's domains, or its ndots is too low.",
        };
    }

    private static Incident Explain(Incident incident, string because, string advice) =>
        incident with { Reason = $"{incident.Reason}: {because}", Remedy = incident.To is null ? new Remedy(advice) : null };
}
