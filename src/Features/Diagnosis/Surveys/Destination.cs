using Fabric.FlowRecords;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>One name of what a workload connects to. A failed attempt may lack some of them: it reached no endpoint, or its record has no Service.</summary>
/// <param name="Client">The workload, as NAMESPACE/NAME.</param>
public readonly record struct Destination(string Client, bool IsV6, byte Protocol, string Name, ushort Port)
{
    /// <summary>Names an end as the rest of a diagnosis does. A flow record has a pod's own name as its workload if the owner was not recognized.</summary>
    public static string WorkloadOf(TrafficEnd end) => end.Pod is null ? end.WorkloadName : Workloads.FromPodName($"{end}");

    /// <summary>Every name of a flow's destination, the most lasting one first.</summary>
    public static IEnumerable<Destination> AllOf(TrafficFlow flow)
    {
        var (client, requestedPort) = (WorkloadOf(flow.Source), flow.Service?.Port ?? flow.Port);
        (string? Name, ushort Port)[] names =
        [
            (flow.Service?.Name is { } service ? $"Service {service}" : null, requestedPort),
            .. flow.Target.QueriedNames.Select(name => ((string?)name, requestedPort)),
            (flow.Target.Pod is null ? null : WorkloadOf(flow.Target), flow.Port),
            ($"{flow.RequestedAddress}", requestedPort), ($"{flow.Target.Address}", flow.Port),
        ];
        return names.Where(name => name.Name is not null).Distinct()
            .Select(name => new Destination(client, flow.Source.Address.IsV6, flow.Protocol, name.Name!, name.Port));
    }

    /// <summary>The names by which the client may have looked the destination up, or has failed to. They have no family, protocol or port.</summary>
    public static IEnumerable<Destination> NamesOf(TrafficFlow flow)
    {
        var service = flow.Lookup is null ? flow.Service?.Name
            : ClusterName.Parse(flow.Lookup.Name, flow.Source.Namespace) is { } asked ? $"{asked.Namespace}/{asked.Service}" : null;
        var domains = flow.Lookup is null ? flow.Target.Domains : [flow.Lookup.Name];
        // Two labels are more often a domain than a Service and its namespace, so the domain comes first.
        var names = service is null ? domains : flow.Lookup?.Name.Count('.') == 1 ? domains.Append($"Service {service}")
            : domains.Prepend($"Service {service}");
        return names.Select(name => new Destination(WorkloadOf(flow.Source), false, 0, name, 0));
    }
}
