using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.Messages;

namespace Fabric.Capture;

/// <summary>Selects pods, also those that start during the capture. A pod is selected if any of the criteria holds.</summary>
/// <param name="Namespace">Limits all criteria but <paramref name="Keys"/> and <paramref name="Addresses"/>; null for all namespaces.</param>
/// <param name="Keys">Pods as NAMESPACE/NAME.</param>
/// <param name="Addresses">A Service's endpoints.</param>
/// <param name="Labels">A Service's selector, as <c>KEY=VALUE,…</c>. It selects a pod before that becomes an endpoint.</param>
internal sealed record PodSelector(string? Namespace, ImmutableArray<string> Keys, ImmutableArray<IpAddress> Addresses,
    string? Workload = null, EndpointKind WorkloadKind = EndpointKind.Any, string? Labels = null, bool SelectsAll = false)
{
    /// <param name="labels">Null if they are not known yet.</param>
    public bool Selects(PodRef pod, IEnumerable<IpAddress> addresses, IReadOnlyDictionary<string, string>? labels)
    {
        if (Keys.Contains($"{pod}") || addresses.Any(Addresses.Contains))
            return true;
        if (Namespace is not null && Namespace != pod.Namespace)
            return false;
        return SelectsAll || (Workload is not null && PodNames.BelongsTo(pod.Name, WorkloadKind, Workload))
            || Labels?.Split(',').All(HasLabel) == true;

        bool HasLabel(string label) => label.Split('=') is [var key, var value] && labels?.GetValueOrDefault(key) == value;
    }
}
