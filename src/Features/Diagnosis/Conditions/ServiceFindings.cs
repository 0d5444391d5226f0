using System.Text.Json.Nodes;
using Fabric.History;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Services;

namespace Fabric.Diagnosis;

/// <summary>Describes failures that are caused by a Service's configuration or endpoints.</summary>
/// <remarks>A route is one client's connections to the Service. Its entry node is the node whose proxy handles them.</remarks>
internal sealed class ServiceFindings(ServiceTimeline timeline)
{
    private string Key => timeline.Versions[^1].Service.Key;

    /// <summary>Describes a period in which the Service, or the requested address of it, did not exist.</summary>
    public Finding ServiceMissing(Period gap, IpAddress? address) => timeline.Versions.Any(version => version.Period.Overlaps(gap))
        ? Create(Cause.NoService, address, $"Service {Key} no longer has the address {address}", gap,
            new Remedy("Let the client look up the Service's name again. Its addresses are:", $"kubectl get service {DiagnosisText.KubectlArgs(Key)}"))
        : Create(Cause.NoService, ObjectChange.Deleted, $"Service {Key} was deleted", gap, new Remedy("Create the Service again."));

    public Finding NoSuchPort(ClientRoute route, ServiceRecord service, Period period)
    {
        var ports = DiagnosisText.List(service.Ports.Select(port => DiagnosisText.Port((PacketProtocol)port.Protocol, port.Port)));
        var reason = route.Protocol == PacketProtocol.Icmp
            ? $"Services don't forward pings, and {Key} has only {ports}"
            : $"Service {Key} has no port {route.PortName}, only {ports}";
        return Create(Cause.WrongPort, route.PortName, reason, period,
            new Remedy("Connect to one of its ports, or add this one:", $"kubectl edit service {DiagnosisText.KubectlArgs(Key)}")) with
        {
            Evidence = [.. service.Ports.Where(port => port.TargetPort == $"{route.Port}" && port.Port != route.Port).Take(1)
                .Select(port => $"{route.Port} is the targetPort of its port {port.Port}. Clients connect to the port, and pods listen on the targetPort.")],
        };
    }

    /// <returns>Null if the client is admitted.</returns>
    public Finding? CheckSourceRanges(ClientRoute route, ServiceRecord service, Period period)
    {
        if (service.SourceRanges is not { } ranges || ranges.Any(range => range.Contains(route.Source))
            || !service.Addresses.Any(frontend => frontend.Kind == ServiceAddressKind.LoadBalancer && route.Frontends.Contains(frontend.Address)))
            return null;
        var patch = $$"""[{"op": "add", "path": "/spec/loadBalancerSourceRanges/-", "value": "{{new Cidr(route.Source, route.Source.Width)}}"}]""";
        return Create(Cause.SourceRange, route.Source, $"{route.Source} is in none of the loadBalancerSourceRanges of Service {Key}", period,
            route.Client.Pod is null
                ? new Remedy("To admit the client:", PatchCommand(Key, patch))
                : new Remedy("Let the pod connect to the Service's ClusterIP."));
    }

    /// <param name="familyEndpoints">The endpoints in the client's IP family, for any port.</param>
    public Finding NoEndpoint(
        ClientRoute route, ServiceRecord service, PortRecord? port, List<EndpointPeriod> familyEndpoints, List<EndpointPeriod> portEndpoints, Period gap)
    {
        if (portEndpoints.Exists(IsReady))
        {
            var field = route.FrontendPacket is null ? "internalTrafficPolicy" : "externalTrafficPolicy";
            return Create(Cause.NoEndpoint, (route.EntryNode, field),
                $"Service {Key} has no ready endpoint on {route.EntryNode}, and its {field} is Local", gap, new Remedy(
                "Run one of its pods on that node, or allow endpoints on all nodes:",
                PatchCommand(Key, $$"""[{"op": "add", "path": "/spec/{{field}}", "value": "Cluster"}]""")));
        }
        if (!service.Addresses.IsEmpty && service.Addresses.All(frontend => frontend.Address.IsV6 != route.Source.IsV6))
        {
            return Create(Cause.NoEndpoint, (route.Source.Family, service.Addresses.Length),
                $"Service {Key} is single-stack, and has no {route.Source.Family} endpoint", gap,
                new Remedy("Set its ipFamilyPolicy to PreferDualStack:", $"kubectl edit service {DiagnosisText.KubectlArgs(Key)}"));
        }
        var slices = SlicesRemedy(service, "See its EndpointSlices:");
        // Each family has its own EndpointSlice, so the other family's endpoints may arrive a moment earlier.
        var hasOtherFamily = timeline.Endpoints.Any(e => IsReady(e) && e.Period.To >= gap.To && gap.To - e.Period.From > Attempt.Tolerance);
        if (!familyEndpoints.Exists(e => e.Period.Overlaps(gap)) && hasOtherFamily)
        {
            return Create(Cause.NoEndpoint, route.Source.Family, $"Service {Key} has no {route.Source.Family} endpoint", gap,
                slices with { Text = $"Check that its pods have {route.Source.Family} addresses, and see its EndpointSlices:" }) with
            {
                Evidence = ["It has ready endpoints in the other IP family."],
            };
        }
        if (familyEndpoints.Exists(IsReady) && port?.TargetPort is { } target)
        {
            return Create(Cause.WrongPort, target, $"no endpoint of Service {Key} has its targetPort {target}", gap,
                slices with { Text = "A named targetPort must be the name of a container's port, and an EndpointSlice's port needs the Service's port name:" });
        }
        var unready = portEndpoints.Where(e => e.Period.Overlaps(gap) && e.Period.To >= gap.To).Select(e => $"{e.Address}").Distinct().ToList();
        var namespaceFlag = $"-n {DiagnosisText.ShellQuote(service.Namespace)}";
        var (evidence, remedy) = (unready.Count, service.Selector) switch
        {
            (0, null) => ("It has no serving endpoints.", slices),
            (0, var selector) => ($"Its EndpointSlices list no pod for its selector {selector}.",
                RestoreSelector(service, gap) ?? new Remedy("Compare it with the running pods' labels:", $"kubectl get pods {namespaceFlag} --show-labels")),
            (_, null) => ($"Not ready: {DiagnosisText.List(unready)}.", slices),
            (_, var selector) => ($"Not ready: {DiagnosisText.List(unready)}.",
                new Remedy("See why:", $"kubectl describe pods {namespaceFlag} -l {DiagnosisText.ShellQuote(selector)}")),
        };
        var last = portEndpoints.Where(e => e.State != EndpointState.Unready && e.Period.To == gap.From).Select(e => $"{e.Address}").ToList();
        return Create(Cause.NoEndpoint, null, $"Service {Key} has no ready endpoint", gap, remedy) with
        {
            Symptom = Symptom.NoTarget,
            Evidence = last.Count == 0 ? [evidence] : [evidence, $"{DiagnosisText.List(last)} served until {DiagnosisText.Time(gap.From)}."],
        };

        bool IsReady(EndpointPeriod endpoint) => endpoint.State == EndpointState.Ready && endpoint.Period.Overlaps(gap);
    }

    /// <returns>Null if the Service had the dialled address at the time.</returns>
    public Finding? FormerAddress(Attempt failure, Period period)
    {
        var dialled = failure.Flow.RequestedAddress;
        var current = timeline.Versions.LastOrDefault(version => version.Period.From <= failure.Time);
        var former = timeline.Versions.LastOrDefault(version => version.Period.To <= failure.Time && Has(version));
        if (current is null || former is null || current.Period.To < failure.Time || Has(current))
            return null;
        var addresses = current.Service.Addresses.Select(frontend => frontend.Address).Where(address => address.IsV6 == dialled.IsV6);
        var changed = timeline.Versions.First(version => version.Period.From >= former.Period.To).Period.From;
        return new Finding(Cause.NoService, dialled, $"it still uses {dialled}, a former address of Service {Key}", period)
        {
            Changes = [.. Finding.ChangesBefore(former.Period.To, timeline.Changes).Concat(Finding.ChangesBefore(changed, timeline.Changes))
                .DistinctBy(change => (change.Object, change.Action))],
            Remedy = new Remedy("Restart the client, and let it look up the Service's name for each connection."),
        }.Infer($"Since {DiagnosisText.Time(changed)}, the Service has the address {DiagnosisText.List(addresses.Select(address => $"{address}"))}.",
            "The client looked up the name only once, or has the address in its configuration or environment.");

        bool Has(ServiceVersion version) => version.Service.Addresses.Any(frontend => frontend.Address == dialled);
    }

    public static Remedy SlicesRemedy(ServiceRecord service, string text) => new(text,
        $"kubectl get endpointslices -n {DiagnosisText.ShellQuote(service.Namespace)} "
        + $"-l {DiagnosisText.ShellQuote($"{EndpointSliceObject.ServiceNameLabel}={service.Name}")}");

    public static string PatchCommand(string service, string operations) =>
        $"kubectl patch service {DiagnosisText.KubectlArgs(service)} --type json -p {DiagnosisText.ShellQuote(operations)}";

    /// <returns>Null unless the Service lost its endpoints when its selector changed.</returns>
    private Remedy? RestoreSelector(ServiceRecord service, Period gap)
    {
        var former = timeline.Versions.LastOrDefault(version => version.Service.Selector != service.Selector && version.Period.From < gap.From);
        var hasServed = timeline.Endpoints.Any(e => e.State == EndpointState.Ready && e.Period.To == gap.From);
        if (former is not { Service.Selector: { } selector } || !hasServed || (former.Period.To - gap.From).Duration() > Attempt.Tolerance)
            return null;
        var labels = new JsonObject(Workloads.ParseSelector(selector).Select(label => KeyValuePair.Create(label.Key, (JsonNode?)label.Value)));
        return new Remedy("To restore the former selector:",
            PatchCommand(Key, $$"""[{"op": "replace", "path": "/spec/selector", "value": {{labels.ToJsonString()}}}]"""));
    }

    /// <param name="part">What of the Service is at fault; null for all of it.</param>
    private Finding Create(Cause cause, object? part, string reason, Period period, Remedy remedy)
    {
        // A Service's creation does not explain a failure after it has worked.
        var hasServed = timeline.Endpoints.Any(e => e.State == EndpointState.Ready && e.Period.From < period.From && e.Period.To >= period.From);
        var changes = timeline.Changes.Where(change => !hasServed || change.Action != ObjectChange.Created);
        return new Finding(cause, (Key, part), reason, period) { Remedy = remedy, Changes = Finding.ChangesBefore(period.From, changes) };
    }
}
