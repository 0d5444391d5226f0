using Fabric.CommandLine;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.FlowRecords;

/// <summary>One reading of a name in <c>fabric observe</c>, as a filter for flow records.</summary>
/// <param name="Refine">Narrows the records further, because a filter knows a workload only by its name, and not by its kind.</param>
internal sealed record ObservedName(TrafficFilter Filter, Func<TrafficFlow, bool>? Refine = null)
{
    /// <summary>The readings of a name, in the order in which they are tried. The first that has records counts.</summary>
    public static IEnumerable<ObservedName> ReadingsOf(EndpointName name, ObservedName others)
    {
        var filter = others.Filter with { Port = name.ResolvePort(others.Filter.Port) };
        var key = name.Namespace == EndpointName.AnyNamespace ? name.Name : $"{name.Namespace}/{name.Name}";
        // deploy/web may also mean the pod web in a namespace that is named deploy.
        if (name.KindPrefix is { } prefix)
            yield return others with { Filter = ForObject(filter, $"{prefix}/{name.Name}", name.Kind == EndpointKind.Service) };
        if (name.Address is { } address)
            yield return others with { Filter = filter with { Address = new Cidr(address, address.Width) } };
        if (name.Kind is EndpointKind.Any or EndpointKind.Pod)
            yield return others with { Filter = filter with { Pod = key } };
        if (name.Kind == EndpointKind.Service || name.Kind == EndpointKind.Any && filter.Service is null)
            yield return others with { Filter = filter with { Service = key } };
        if (name.PossibleKinds == NameKinds.Workload)
        {
            foreach (var candidates in ForWorkload(filter, name, key))
                yield return new ObservedName(candidates, flow => IsIn(name, flow.Source) || IsIn(name, flow.Target));
        }
        if (name.Kind != EndpointKind.Domain)
            yield break;
        yield return others with { Filter = filter with { Domain = name.Name } };
        if (ServiceOf(name) is { } service)
            yield return others with { Filter = filter with { Service = service } };
    }

    /// <summary>Queries each reading until one has records.</summary>
    public static async Task<ClusterTraffic> QueryAsync(IEnumerable<ObservedName> readings, Func<TrafficFilter, Task<ClusterTraffic>> query)
    {
        ClusterTraffic? traffic = null;
        foreach (var (filter, refine) in readings)
        {
            traffic = await query(filter);
            if (refine is not null)
                traffic = traffic with { Records = [.. traffic.Records.Where(record => refine(record.Flow))] };
            if (!traffic.Records.IsEmpty)
                break;
        }
        return traffic!;
    }

    private static TrafficFilter ForObject(TrafficFilter filter, string key, bool isService) =>
        isService ? filter with { Service = key } : filter with { Pod = key };

    /// <summary>The filters that may hold a workload's records, the narrowest first.</summary>
    private static IEnumerable<TrafficFilter> ForWorkload(TrafficFilter filter, EndpointName name, string key)
    {
        // A record names the Deployment of a ReplicaSet's pod, and the CronJob of a Job's.
        if (name.Kind is not (EndpointKind.ReplicaSet or EndpointKind.Job))
            yield return filter with { Pod = key };
        // A record names no workload if the pod's labels were unknown.
        yield return name.Namespace == EndpointName.AnyNamespace ? filter : filter with { Namespace = name.Namespace };
    }

    /// <summary>A team (a namespace-scoped user) sees another namespace's pods only under their workload's name.</summary>
    private static bool IsIn(EndpointName workload, TrafficEnd end) =>
        end.Pod is not null && (workload.HasPod($"{end}") || Workloads.FromPodName(end.Pod) == end.Pod && workload.HasKey($"{end}"));

    /// <summary>The Service that a name of the cluster's DNS stands for.</summary>
    private static string? ServiceOf(EndpointName domain) => domain.Name.Split('.') switch
    {
        [var service] => domain.Namespace == EndpointName.AnyNamespace ? service : $"{domain.Namespace}/{service}",
        [var service, var ns] => $"{ns}/{service}",
        [var service, var ns, "svc", ..] => $"{ns}/{service}",
        _ => null,
    };
}
