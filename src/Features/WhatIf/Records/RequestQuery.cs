using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.Messages;

namespace Fabric.WhatIf;

/// <summary>Asks a node for the connections that a change may affect.</summary>
/// <param name="Namespaces">The namespaces of the pods and Services whose connections are wanted; null for all.</param>
/// <param name="IsByWorkload">Whether one pod stands for its interchangeable siblings, and connections that never succeeded are left out.</param>
/// <param name="Limit">The maximum number of requests.</param>
public sealed record RequestQuery(DateTimeOffset Since, ImmutableHashSet<string>? Namespaces, bool IsByWorkload, int Limit)
{
    /// <summary>A query must fit into one message. With more namespaces it is simpler to ask for all.</summary>
    private const int MaxNamespaces = 500;

    public static ImmutableArray<string> Parameters { get; } = ["since", "in", "by", "limit"];

    /// <summary>Whether a flow may concern one of the namespaces. Only its own node may know a remote pod's namespace.</summary>
    public bool Includes(TrafficFlow flow) => Namespaces is not { } wanted || flow.Source.IsUnnamed || flow.Target.IsUnnamed
        || flow.Source.Namespace is { } source && wanted.Contains(source) || flow.Target.Namespace is { } target && wanted.Contains(target)
        || flow.Service is { } service && (service.Name is null || wanted.Contains(service.Name.Split('/')[0]))
        || flow.Target.Domains.Select(ServiceDomain.Parse).Any(named => named is not null && wanted.Contains(named.Namespace!));

    public string ToPath() => $"{WhatIfPaths.Requests}?since={Rfc3339TimeConverter.Text(Since)}&limit={Limit}{(IsByWorkload ? "&by=workload" : "")}"
        + (Namespaces is not { Count: <= MaxNamespaces } ? "" : string.Concat(Namespaces.Order(StringComparer.Ordinal).DefaultIfEmpty("-")
            .Select(ns => $"&in={Uri.EscapeDataString(ns)}")));
}

/// <summary>The DNS names of Services (Kubernetes, "DNS for Services and Pods").</summary>
public static class ServiceDomain
{
    /// <returns>The Service of <c>[POD.]SERVICE.NAMESPACE.svc.DOMAIN</c>; null for any other name.</returns>
    public static ObjectId? Parse(string domain)
    {
        var labels = domain.Split('.');
        return Array.LastIndexOf(labels, "svc") is >= 2 and var at ? new ObjectId(EvaluatedKind.Service, labels[at - 1], labels[at - 2]) : null;
    }
}
