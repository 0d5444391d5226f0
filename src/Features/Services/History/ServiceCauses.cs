using System.Collections.Immutable;
using Fabric.History;

namespace Fabric.Services;

/// <summary>Describes which endpoints of a Service an event added or removed.</summary>
internal static class ServiceCauses
{
    private const int MaxNamed = 5;

    /// <summary>The cause chain of a changed trace verdict. It has only this event, whose own cause lies in the Kubernetes API.</summary>
    public static CauseChain Of(VerdictFlip flip, ServicesChanged e)
    {
        var (before, after) = (flip.Before.Service?.Endpoints ?? [], flip.After.Service?.Endpoints ?? []);
        var changes = Describe("no longer serves", "no longer serve", before.Where(b => after.All(a => !IsSame(a, b))))
            .Concat(Describe("serves now", "serve now", after.Where(a => before.All(b => !IsSame(a, b)))));
        var link = CauseLink.Of(flip.Event);
        var reason = (flip.After.Service ?? flip.Before.Service)?.Frontend.Id is { } id ? e.Narrow(id).Reason : e.Reason;
        return new CauseChain([link with { Text = string.Join(": ", [reason, .. changes]) }], null);

        IEnumerable<string> Describe(string singular, string plural, IEnumerable<ServiceEndpoint> endpoints)
        {
            ImmutableArray<ServiceEndpoint> all = [.. endpoints];
            if (all.IsEmpty)
                yield break;
            var named = string.Join(", ", all.Take(MaxNamed).Select(endpoint => NameOf(flip.NodesBefore, endpoint)));
            yield return $"{named}{(all.Length > MaxNamed ? $" and {all.Length - MaxNamed} more" : "")} {(all.Length == 1 ? singular : plural)}";
        }
    }

    private static bool IsSame(ServiceEndpoint first, ServiceEndpoint other) => first.CompareTo(other) == 0;

    /// <summary>The endpoint with its pod's name, if one of the nodes has the pod.</summary>
    private static string NameOf(ImmutableArray<PastNode> nodes, ServiceEndpoint endpoint)
    {
        var pod = nodes.SelectMany(node => node.State.Ports.Values).FirstOrDefault(port => port.Addresses.Any(a => a.Address == endpoint.Address))
            ?.Request?.Pod;
        var addressAndPort = endpoint with { Use = EndpointUse.Cluster };
        return pod is null ? $"{addressAndPort}" : $"{addressAndPort} (pod {pod})";
    }
}
