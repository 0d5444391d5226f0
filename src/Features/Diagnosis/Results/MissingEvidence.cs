using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Finds the unresponsive nodes that the diagnosis of one connection depends on.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal static class MissingEvidence
{
    /// <returns>The nodes on the present paths, and a gap for each node that only former pods were on.</returns>
    public static (ImmutableArray<UnresponsiveNode> Needed, List<EvidenceGap> Former) Of(EvidenceSource source, RoutePlan plan, List<RoutePlan> lookups)
    {
        var clients = plan.Connection.Source.Instances;
        // A team (a namespace-scoped user) sees a route only if it has recorded attempts, and those may be on a missing node.
        var uses = lookups.Prepend(plan).SelectMany(part => part.Routes).SelectMany(UsesOf)
            .Concat(source.Team is null ? [] : clients.Select(client => (client.Node, Until: client.Period.To)))
            .Where(use => use.Node is { } node && source.MissingNodes.ContainsKey(node))
            .GroupBy(use => use.Node!.Value, (node, all) => (Node: node, Until: all.Max(use => use.Until))).OrderBy(use => use.Node);
        // Without a running client, the whole answer is about the past.
        var hasClient = clients.Any(client => client.Period.IsOpen);
        var isNeeded = uses.ToLookup(use => use.Until == DateTimeOffset.MaxValue || !hasClient);
        var former = from use in isNeeded[false]
                     let period = new Period(source.EvidenceEndOf(use.Node) ?? DateTimeOffset.MinValue, use.Until)
                     where !period.IsEmpty
                     select new EvidenceGap($"The evidence of {use.Node} is missing: {source.MissingNodes[use.Node]}", period);
        return ([.. isNeeded[true].Select(use => new UnresponsiveNode(use.Node, source.MissingNodes[use.Node]))], [.. former]);
    }

    private static IEnumerable<(NodeName? Node, DateTimeOffset Until)> UsesOf(ClientRoute route) => route.Legs
        .SelectMany(leg => leg.Nodes, (leg, node) => ((NodeName?)node, leg.Period.To))
        .Concat([(route.Client.Node, route.Client.Period.To), (route.EntryNode, route.Client.Period.To)]);
}
