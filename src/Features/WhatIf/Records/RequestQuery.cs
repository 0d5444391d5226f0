using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.Messages;

namespace Fabric.WhatIf;

/// <summary>Asks a node for the connections that a change may affect.</summary>
/// <remarks>One pod stands for its interchangeable siblings, and connections that never succeeded are left out.</remarks>
/// <param name="Namespaces">The namespaces of the pods and Services whose connections are wanted; null for all.</param>
/// <param name="Limit">The maximum number of requests.</param>
public sealed record RequestQuery(DateTimeOffset Since, ImmutableHashSet<string>? Namespaces, int Limit)
{
    /// <summary>A query must fit into one message. With more namespaces it is simpler to ask for all.</summary>
    private const int MaxNamespaces = 500;

    public static ImmutableArray<string> Parameters { get; } = ["since", "in", "by", "limit"];

    /// <summary>Whether a flow may concern one of the namespaces.</summary>
    public bool Includes(TrafficFlow flow) => Namespaces is null || FlowNamespaces.Of(flow)?.Any(Namespaces.Contains) != false;

    public string ToPath() => $"{WhatIfPaths.Requests}?since={Rfc3339TimeConverter.Text(Since)}&limit={Limit}&by=workload"
        + (Namespaces is not { Count: <= MaxNamespaces } ? "" : string.Concat(Namespaces.Order(StringComparer.Ordinal).DefaultIfEmpty("-")
            .Select(ns => $"&in={Uri.EscapeDataString(ns)}")));
}

/// <summary>The DNS names of Services.</summary>
public static class ServiceDomain
{
    /// <inheritdoc cref="FlowNamespaces.ServiceNamed"/>
    public static ObjectId? Parse(string domain) =>
        FlowNamespaces.ServiceNamed(domain) is var (ns, name) ? new ObjectId(EvaluatedKind.Service, ns, name) : null;
}
