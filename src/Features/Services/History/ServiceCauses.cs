using System.Collections.Immutable;
using Fabric.History;

namespace Fabric.Services;

/// <summary>Describes which endpoints of a Service an event added or removed.</summary>
internal static class ServiceCauses
{
    private const int MaxNamed = 5;

    /// <summary>The chain has only the event, because its cause is in the Kubernetes API.</summary>
    public static CauseChain Of(VerdictFlip flip, ServicesChanged e)
    {
        var (before, after) = (flip.Before.Service?.Endpoints ?? [], flip.After.Service?.Endpoints ?? []);
        var changes = Words("no longer serves", "no longer serve", before.Where(b => after.All(a => !IsSame(a, b))))
            .Concat(Words("serves now", "serve now", after.Where(a => before.All(b => !IsSame(a, b)))));
        var link = CauseLink.Of(flip.Event);
        return new CauseChain([link with { Text = string.Join(": ", [e.Because, .. changes]) }], null);

        IEnumerable<string> Words(string one, string many, IEnumerable<ServiceEndpoint> endpoints)
        {
            ImmutableArray<ServiceEndpoint> all = [.. endpoints];
            if (all.IsEmpty)
                yield break;
            var named = string.Join(", ", all.Take(MaxNamed).Select(endpoint => NameOf(flip.NodesBefore, endpoint)));
            yield return $"{named}{(all.Length > MaxNamed ? $" and {all.Length - MaxNamed} more" : "")} {(all.Length == 1 ? one : many)}";
        }
    }

    private static bool IsSame(ServiceEndpoint one, ServiceEndpoint other) => one.CompareTo(other) == 0;

    /// <summary>The endpoint with its pod's name, if one of the nodes has the pod.</summary>
    private static string NameOf(ImmutableArray<PastNode> nodes, ServiceEndpoint endpoint)
    {
        var pod = nodes.SelectMany(node => node.State.Ports.Values).FirstOrDefault(port => port.Addresses.Any(a => a.Address == endpoint.Address))
            ?.Request?.Pod;
        var place = endpoint with { Use = EndpointUse.Cluster };
        return pod is null ? $"{place}" : $"{place} (pod {pod})";
    }
}
