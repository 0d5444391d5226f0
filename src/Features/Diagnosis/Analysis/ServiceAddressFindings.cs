using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Finds clients that dial an address or a port which a Service does not translate.</summary>
internal static class ServiceAddressFindings
{
    /// <returns>Null if the Service had the dialled address at the time.</returns>
    public static Finding? FormerAddress(ServiceTimeline timeline, Attempt failure, Period period)
    {
        var dialled = failure.Flow.RequestedAddress;
        var current = timeline.Versions.LastOrDefault(version => version.Period.From <= failure.Time);
        var former = timeline.Versions.LastOrDefault(version => version.Period.To <= failure.Time && Has(version));
        if (current is null || former is null || current.Period.To < failure.Time || Has(current))
            return null;
        var (key, addresses) = (current.Service.Key, current.Service.Addresses.Select(frontend => frontend.Address).Where(a => a.IsV6 == dialled.IsV6));
        var changed = timeline.Versions.First(version => version.Period.From >= former.Period.To).Period.From;
        return new Finding(Cause.NoService, $"it still uses {dialled}, a former address of Service {key}", period)
        {
            Changes = [.. Finding.ChangesBefore(former.Period.To, timeline.Changes).Union(Finding.ChangesBefore(changed, timeline.Changes))],
            Evidence = [$"Since {DiagnosisText.Time(changed)}, the Service has the address {DiagnosisText.List(addresses.Select(a => $"{a}"))}."],
            LikelyCause = "The client looked up the name only once, or has the address in its configuration or environment.",
            Remedy = new Remedy("Restart the client, and let it look up the Service's name for each connection."),
        };

        bool Has(ServiceVersion version) => version.Service.Addresses.Any(frontend => frontend.Address == dialled);
    }

    /// <returns>Null unless the refusing endpoint has never worked, and belongs to another workload than those that do.</returns>
    public static Finding? OtherWorkload(ClientRoute route, Leg leg, Finding refused)
    {
        var working = route.Attempts.Where(p => p.Attempt.IsSuccess).Select(p => p.Leg?.Target.Pod).OfType<string>().Select(Workloads.FromPodName).ToHashSet();
        if (route.Service?.Versions[^1].Service is not { Selector: { } selector } service || leg.Target.Pod is not { } pod || working.Count == 0
            || working.Contains(Workloads.FromPodName(pod)))
            return null;
        return refused with
        {
            IsUnexplained = false,
            Evidence = refused.Evidence.Add($"The endpoints that work belong to another workload, {DiagnosisText.List(working)}."),
            LikelyCause = $"The selector {selector} of Service {service.Key} also matches pods that don't serve it.",
            Remedy = new Remedy("Add a label to the selector that only the servers have:", $"kubectl edit service {DiagnosisText.KubectlArgs(service.Key)}"),
        };
    }

    /// <returns>Null unless the client dials a port that a headless Service would map to another one.</returns>
    public static Finding? HeadlessPort(ClientRoute route, Finding refused)
    {
        if (route.Service is not { Versions: [.., { Service: { Addresses.IsEmpty: true } service }] } timeline
            || service.Ports.FirstOrDefault(p => p.Port == route.Port && p.Protocol == (byte)route.Protocol) is not { } port
            || timeline.Endpoints.LastOrDefault(e => e.Port?.Name == port.Name)?.Port is not { Port: var target } || target == route.Port)
            return null;
        return refused with
        {
            Cause = Cause.WrongPort,
            Reason = $"Service {service.Key} is headless, so nothing translates its port {port.Port} to the pods' port {target}",
            IsUnexplained = false,
            Evidence = [$"The client dialled {refused.Leg!.Address}, the address of {refused.Leg.Target}, on {route.PortName}."],
            Remedy = new Remedy($"Let the client connect to port {target}, or use a Service that has a ClusterIP."),
        };
    }
}
