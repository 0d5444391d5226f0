using Fabric.FlowRecords;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Finds clients that don't try the destination, because they dial something else than the user thinks.</summary>
/// <remarks>A route is one client's connections to the destination.</remarks>
internal static class OtherDestinationFindings
{
    /// <summary>The usual ports of Squid, Privoxy, Tinyproxy and SOCKS, and that of most companies' proxies.</summary>
    private static readonly ushort[] s_proxyPorts = [3128, 3129, 8118, 8888, 1080, 8080];

    private static readonly TimeSpan s_maxAge = TimeSpan.FromMinutes(1);

    public static void AddTo(RoutePlan plan, NetworkErrorFindings errors, DateTimeOffset end)
    {
        var unused = plan.Routes.GroupBy(route => route.Client).Where(client => client.Key is { Pod: not null, Period.IsOpen: true }
            && client.All(route => route.Findings.TrueForAll(finding => !finding.Period.IsOpen) && !route.Attempts.Exists(p => end - p.Attempt.Time < s_maxAge)
                && !route.Traffic.Exists(p => end - p.Sample.Time < s_maxAge)));
        foreach (var route in unused.SelectMany(client => client))
        {
            var recent = plan.Attempts.FindAll(a => route.Client.Addresses.Contains(a.Flow.Source.Address) && end - a.Time < s_maxAge);
            if ((Localhost(route, errors) ?? SamePort(plan, route, recent)) is { } finding)
                route.Findings.Add(finding);
            else
                route.Hints.AddRange(HintsOf(plan, route, recent));
        }
    }

    private static Finding? Localhost(ClientRoute route, NetworkErrorFindings errors)
    {
        var ports = route.Legs.Select(leg => leg.Port).Append(route.Port).ToHashSet();
        if (errors.CurrentErrorsOf(route.Client).FirstOrDefault(error => error.Kind == NetworkErrorKind.Localhost && ports.Contains(error.Port)) is not { } now)
            return null;
        var all = errors.ErrorsOf(route.Client, Period.Always).Where(error => (error.Kind, error.Port) == (now.Kind, now.Port)).ToList();
        return new Finding(Cause.OtherAddress, $"it dials localhost:{now.Port} instead, where nothing listens", Period.Since(all[0].First))
        {
            Evidence = [$"{DiagnosisText.Count(all.Sum(error => error.Count), "such attempt")} failed inside the pod."],
            LikelyCause = "The server's name is not configured, so the client uses its default, or a sidecar that should listen there is not running.",
        };
    }

    /// <summary>Many servers have the web's ports, so those count only if the user has said which name the client uses.</summary>
    private static Finding? SamePort(RoutePlan plan, ClientRoute route, List<Attempt> recent)
    {
        var toPort = recent.FindAll(a => a.Flow.Lookup is null && (a.Protocol, a.RequestedPort) == (route.Protocol, route.Port));
        if (route.Port is 0 or 53 || plan.Connection.Target.Domain is null && route.Port is 80 or 443 || toPort is not [.., var last]
            || toPort.Exists(a => a.IsSuccess) || toPort.DistinctBy(a => a.Flow.RequestedAddress).Count() > 1 || Attempt.CountDistinct(toPort) < 3)
            return null;
        var dialled = last.Flow.Service?.Name is { } service ? $"Service {service}" : $"{last.Flow.Target}";
        var first = plan.Attempts.First(a => a.Flow == last.Flow && !a.IsSuccess);
        return new Finding(Cause.OtherAddress, $"it does not try, and its attempts to {dialled} on the same port fail", Period.Since(first.Time))
        {
            Failures = [.. toPort],
            LikelyCause = plan.Connection.Target.Domain is not { } name ? "The client is configured with another name or address."
                : $"For this client, {name} resolves to {last.Flow.RequestedAddress}: a search domain has a wildcard record, or hostAliases, "
                    + "a stale cache or its DNS server gives another answer.",
            Remedy = new Remedy("See what the name resolves to in the pod, and why that address fails:",
                $"kubectl fabric why {DiagnosisText.ShellQuote(route.Client.Pod!)} {last.Flow.RequestedAddress} --port {route.Port}"),
        };
    }

    private static IEnumerable<string> HintsOf(RoutePlan plan, ClientRoute route, List<Attempt> recent)
    {
        var failures = recent.Where(a => !a.IsSuccess).GroupBy(Describe).OrderByDescending(Attempt.CountDistinct).Select(group => group.Key).ToList();
        if (failures.Count > 0)
            yield return $"Other attempts of this client fail: {DiagnosisText.List(failures)}. To see why, ask without the destination.";
        var lookups = recent.Where(a => a is { IsSuccess: true, RequestedPort: 53 }).Sum(a => a.Count);
        if (lookups > 0 && route.Service?.Versions[^1].Service is { Addresses: [{ Address.IsV6: true }] } onlyV6)
            yield return $"The client keeps asking DNS, and Service {onlyV6.Key} has only an IPv6 address. A client that asks only for A records finds none.";
        var proxy = recent.Find(a => a.Flow.Lookup is null && s_proxyPorts.Contains(a.RequestedPort) && a.RequestedPort != route.Port
            && (a.RequestedPort != 8080 || a.Flow.Target.Kind == TrafficEndKind.External));
        if (proxy is not null)
        {
            yield return $"The client connects to {proxy.Flow.Target}, port {proxy.RequestedPort}, which is likely an HTTP proxy. "
                + $"If it has HTTP_PROXY or HTTPS_PROXY, its NO_PROXY must cover {plan.Connection.Target.Domain ?? "the destination"}.";
        }
    }

    private static string Describe(Attempt attempt) => attempt.Flow.Lookup is { } lookup ? $"the lookup of {lookup.Name} ({lookup.Error})"
        : $"{attempt.Flow.Service?.ToString() ?? $"{attempt.Flow.Target}"} {DiagnosisText.Port(attempt.Protocol, attempt.RequestedPort)} "
            + $"({(attempt.Outcome is { } outcome ? TrafficOutcomes.NameOf(outcome) : "denied")})";
}
