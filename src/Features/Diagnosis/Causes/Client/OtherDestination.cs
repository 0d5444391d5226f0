using Fabric.DomainNames;
using Fabric.FlowRecords;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The client does not try the destination, and fails with another address on the same port.</summary>
internal sealed class OtherDestination() : Hypothesis(Symptom.Idle)
{
    private const int MinAttempts = 3;

    protected override Verdict? Test(Case c)
    {
        if (c is not { Plan.Role: PlanRole.Connection, Route: { Client.Pod: { } client } route })
            return null;
        var others = c.RecentAttempts.FindAll(attempt =>
            !route.Includes(attempt) && (attempt.Flow.Lookup is not null || !c.Plan.HasAddress(attempt.Flow.RequestedAddress)));
        var toPort = others.FindAll(a => a.Flow.Lookup is null && (a.Protocol, a.RequestedPort) == (route.Protocol, route.Port));
        var name = c.Plan.Connection.Target.Domain;
        // Many servers have the web's ports, so those count only if the user has said which name the client uses, or the client has just switched.
        var isCommonPort = route.Port is 0 or DnsLayout.DnsPort || name is null && route.Port is 80 or 443 && !route.HasAttempts;
        if (isCommonPort || toPort is not [.., var last] || toPort.DistinctBy(a => a.Flow.RequestedAddress).Count() > 1
            || c.Plan.Attempts.First(a => a.Flow == last.Flow) is var first && !c.HasSwitchedAt(first.Time))
            return new Observation([.. Hints(c, others)]);
        var dialled = last.Flow.Service?.Name is { } service ? $"Service {service}" : $"{last.Flow.Target}";
        if (toPort.Exists(a => a.IsSuccess) || Attempt.CountDistinct(toPort) < MinAttempts)
            return new Observation([$"The client connects to {dialled} on the same port.", .. Hints(c, others)]);
        var finding = c.Explain(last.Flow.RequestedAddress, $"it tries {dialled} on the same port instead, and those attempts fail").Since(first.Time) with
        {
            Cause = Cause.OtherAddress, Leg = null, Failures = [.. toPort],
            Remedy = new Remedy("See why that address fails:", $"kubectl fabric why {ShellQuote(client)} {last.Flow.RequestedAddress} --port {route.Port}"),
        };
        return name is not null && last.Flow.Target.Domains.FirstOrDefault(domain => domain.StartsWith(name, StringComparison.Ordinal)) is { } answered
            ? finding.Infer($"The client got {last.Flow.RequestedAddress} as the DNS answer for {answered}.",
                $"For this client, {name} resolves to that address.")
            : finding with { NotChecked = c.Probe is null && name is not null ? ["DNS as the pod resolves it"] : [] };
    }

    private static IEnumerable<string> Hints(Case c, List<Attempt> others)
    {
        var failures = others.Where(a => !a.IsSuccess).GroupBy(Describe).OrderByDescending(Attempt.CountDistinct).Select(group => group.Key).ToList();
        if (failures.Count > 0)
            yield return $"Other attempts of this client fail: {List(failures)}. To see why, ask without the destination.";
        if (others.Exists(a => a is { IsSuccess: true, RequestedPort: DnsLayout.DnsPort })
            && c.Route.Service?.Versions[^1].Service is { Addresses: [{ Address.IsV6: true }] } onlyV6)
            yield return $"The client keeps asking DNS, and Service {onlyV6.Key} has only an IPv6 address. A client that asks only for A records finds none.";
    }

    private static string Describe(Attempt attempt) => attempt.Flow.Lookup is { } lookup ? $"the lookup of {lookup.Name} ({lookup.Error})"
        : $"{attempt.Flow.Service?.ToString() ?? $"{attempt.Flow.Target}"} {Port(attempt.Protocol, attempt.RequestedPort)} "
            + $"({(attempt.Outcome is { } outcome ? TrafficOutcomes.NameOf(outcome) : "denied")})";
}
