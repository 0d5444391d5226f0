using Fabric.Kubernetes;

namespace Fabric.Services.Tests;

/// <summary>A connection to a Service.</summary>
/// <param name="Address">Null: an address of the node.</param>
/// <param name="IsFromOutside">The client is neither a pod nor a node.</param>
public sealed record Question(string? Address, bool IsV6, string Protocol, int Port, bool IsFromOutside);

/// <summary>Says who may answer a connection, read off the API's objects as its reference words it. Shares no code with what it judges.</summary>
internal static class ServiceOracle
{
    /// <returns>The endpoints, as <c>ADDRESS PORT</c>; null if no Service is there.</returns>
    public static SortedSet<string>? Ask(IEnumerable<ServiceObject> services, IEnumerable<EndpointSliceObject> slices, string node, string zone, Question asked)
    {
        var service = services.Where(s => Serves(s, asked))
            .OrderBy(s => s.Spec!.ClusterIPs!.Value.Contains(asked.Address!) ? 0 : 1)
            .ThenBy(s => s.Metadata.CreationTimestamp)
            .ThenBy(s => $"{s.Metadata.Namespace}/{s.Metadata.Name}", StringComparer.Ordinal)
            .FirstOrDefault();
        if (service is null)
            return null;
        var spec = service.Spec!;
        var port = spec.Ports!.Value.First(p => IsPort(p, asked));
        var policy = spec.ClusterIPs!.Value.Contains(asked.Address!) ? spec.InternalTrafficPolicy
            : asked.IsFromOutside ? spec.ExternalTrafficPolicy
            : "Cluster";
        var all = (from slice in slices
                   where slice.Metadata.Namespace == service.Metadata.Namespace && slice.Metadata.Labels!["kubernetes.io/service-name"] == service.Metadata.Name
                   where slice.AddressType == (asked.IsV6 ? "IPv6" : "IPv4")
                   from target in slice.Ports!.Value
                   where target.Name == port.Name && (target.Protocol ?? "TCP") == asked.Protocol && target.Port is not null
                   from endpoint in slice.Endpoints!.Value
                   select (Endpoint: endpoint, Text: $"{endpoint.Addresses!.Value[0]} {target.Port}")).ToList();
        if (policy == "Local")
            all.RemoveAll(e => e.Endpoint.NodeName != node);
        var ready = all.FindAll(e => e.Endpoint.Conditions?.Ready != false);
        if (ready.Count == 0)
            ready = all.FindAll(e => e.Endpoint.Conditions is { Terminating: true, Serving: not false });
        else if (policy != "Local")
            ready = Nearest(ready, e => e.Endpoint.Hints?.ForNodes, node) ?? Nearest(ready, e => e.Endpoint.Hints?.ForZones, zone) ?? ready;
        return new SortedSet<string>(ready.Select(e => e.Text), StringComparer.Ordinal);
    }

    private static List<T>? Nearest<T>(List<T> all, Func<T, IEnumerable<TopologyHint>?> hints, string here)
    {
        if (!all.TrueForAll(e => hints(e)?.Any() == true))
            return null;
        var near = all.FindAll(e => hints(e)!.Any(h => h.Name == here));
        return near.Count == 0 ? null : near;
    }

    private static bool Serves(ServiceObject service, Question asked)
    {
        var spec = service.Spec!;
        if (spec.ClusterIPs is not { } own || own.Contains("None") || !own.Any(a => a.Contains(':') == asked.IsV6) || service.Metadata.Labels?.Count > 0)
            return false;
        var addresses = own.Concat(spec.ExternalIPs ?? [])
            .Concat((service.Status?.LoadBalancer?.Ingress ?? []).Where(i => i.IpMode != "Proxy").Select(i => i.Ip!));
        return (asked.Address is null || addresses.Contains(asked.Address)) && spec.Ports!.Value.Any(p => IsPort(p, asked));
    }

    private static bool IsPort(ServicePort port, Question asked) =>
        (port.Protocol ?? "TCP") == asked.Protocol && (asked.Address is null ? port.NodePort : port.Port) == asked.Port;
}
