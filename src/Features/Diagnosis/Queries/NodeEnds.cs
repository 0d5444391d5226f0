using Fabric.CommandLine;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Resolves <c>node/NAME</c> to the node's own network.</summary>
internal static class NodeEnds
{
    /// <returns>Null if there is no such node, or the user is limited to a namespace.</returns>
    public static async Task<ResolvedEndpoint?> FindAsync(EvidenceSource source, EndpointName name)
    {
        if (source.Team is not null || source.Nodes.FirstOrDefault(node => node.Name.Value == name.Name) is not { } known)
            return null;
        var recorded = await source.QueryAsync(known.Name, EvidenceRoutes.Addresses, source.Range);
        var addresses = known.Addresses.Union(recorded?.Addresses ?? []);
        var membership = Period.Always with { To = known.LeftAt ?? DateTimeOffset.MaxValue };
        return new ResolvedEndpoint($"{name}", [Of(known.Name, addresses, known.PodCidrs, membership)]);
    }

    public static ConnectionEnd Of(NodeState state, Period period) =>
        Of(state.Agent?.Node, LocalNodeAddresses.Of(state.Bridge.Configured), state.Bridge.Configured?.PodCidrs ?? [], period);

    /// <summary>The addresses by which others reach the node come first, and those of its gateway to the pods last.</summary>
    public static ConnectionEnd Of(NodeName? node, IEnumerable<IpAddress> addresses, IEnumerable<Cidr> podCidrs, Period period) =>
        new(node, null, [.. addresses.OrderBy(address => (podCidrs.Any(cidr => cidr.Contains(address)), address.IsV6))], period) { IsHost = true };

    /// <summary>The addresses from which a node has connected; otherwise the one that it would use.</summary>
    public static IEnumerable<IpAddress> SourcesOf(EvidenceSource source, ConnectionEnd host, HashSet<IpAddress> targets, List<Attempt> used)
    {
        if (used.Select(attempt => attempt.Flow.Source.Address).Intersect(host.Addresses).ToList() is [_, ..] seen)
            return seen;
        var possible = host.Addresses.Where(address => targets.Count == 0 || targets.Any(target => target.IsV6 == address.IsV6));
        var isToPod = targets.Any(target => source.OwnerOf(target)?.HasAddress(target) == false);
        return (isToPod ? possible.Intersect(SourcesTowardsPods(source, host.Node)) : []).Concat(possible).Take(1);
    }

    /// <summary>Address 2 of each pod CIDR is a node's source towards pods.</summary>
    public static IEnumerable<IpAddress> SourcesTowardsPods(EvidenceSource source, NodeName? name) =>
        source.Nodes.Where(node => node.Name == name).SelectMany(node => node.PodCidrs).Where(cidr => cidr.Size > 2).Select(cidr => cidr.At(2));

    /// <summary>Finds the failing targets that are nodes. The member list has only their underlay addresses.</summary>
    public static async Task FindTargetNodesAsync(EvidenceSource source, List<ClientRoute> routes)
    {
        var failures = routes.SelectMany(route => route.Attempts).Where(p => p is { Attempt.IsSuccess: false, Leg.Target: { Node: null, Pod: null } }).ToList();
        if (source is { IsLive: true, IsLargeCluster: false } && failures.Exists(p => p.Attempt.Flow.Target.Node is null))
            await source.ReadAllAddressesAsync();
        foreach (var (attempt, leg) in failures)
        {
            var node = attempt.Flow.Target is { Kind: TrafficEndKind.Node } end ? end.Node
                : source.OwnerOf(leg!.Address) is { } owner && owner.HasAddress(leg.Address) ? owner.Name : null;
            leg!.Target = leg.Target with { Node = leg.Target.Node ?? node };
        }
    }

    /// <summary>Names the pods of a route's endpoints, which an EndpointSlice has only as addresses.</summary>
    public static void ResolvePods(ClientRoute route, IReadOnlyDictionary<NodeName, NodeEvidence> evidence)
    {
        foreach (var leg in route.Legs.Where(leg => leg.Target is { Pod: null, Node: not null }))
        {
            var pods = evidence.GetValueOrDefault(leg.Target.Node!.Value)?.Pods ?? [];
            leg.Target = pods.LastOrDefault(pod => pod.Addresses.Contains(leg.Address) && pod.Period.Overlaps(leg.Period)) ?? leg.Target;
        }
    }

    public static UnknownNameException NotFound(EvidenceSource source, EndpointName name)
    {
        if (source.Team is not null)
            return new UnknownNameException("only the cluster's administrators can ask about a node. Name a pod, a Service or an address.");
        var similar = UnknownNameException.FindSimilarNames(name.Name, source.Nodes.Select(node => $"node/{node.Name}"));
        return new UnknownNameException($"no {name} is known. "
            + (similar.Length > 0 ? $"Did you mean {DiagnosisText.List(similar, "or")}?" : "Check the name, and --since for a deleted node."));
    }
}
