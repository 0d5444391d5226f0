using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>The zones and nodes whose clients should prefer an endpoint. Its JSON is a storage format.</summary>
public sealed record TopologyHints(
    [property: Redact(Sensitive.Name)] ImmutableArray<string> Zones, [property: Redact(Sensitive.Node)] ImmutableArray<string> Nodes)
{
    public const string ZoneLabel = "topology.kubernetes.io/zone";

    /// <returns>Null if the endpoint has no hints.</returns>
    public static TopologyHints? Of(SliceEndpoint endpoint)
    {
        var (zones, nodes) = (endpoint.Hints?.ForZones ?? [], endpoint.Hints?.ForNodes ?? []);
        return zones.IsEmpty && nodes.IsEmpty ? null : new([.. zones.Select(hint => hint.Name ?? "")], [.. nodes.Select(hint => hint.Name ?? "")]);
    }

    /// <summary>What the hints mean to a node.</summary>
    /// <param name="zone">Null if the node has none.</param>
    public EndpointTraits TraitsFor(string? node, string? zone) =>
        (Zones.IsEmpty ? 0 : EndpointTraits.HasZoneHints) | (zone is not null && Zones.Contains(zone) ? EndpointTraits.IsForZone : 0)
        | (Nodes.IsEmpty ? 0 : EndpointTraits.HasNodeHints) | (node is not null && Nodes.Contains(node) ? EndpointTraits.IsForNode : 0);

    // ImmutableArray compares by reference, but this record needs value equality.
    public bool Equals(TopologyHints? other) => other is not null && Zones.SequenceEqual(other.Zones) && Nodes.SequenceEqual(other.Nodes);

    public override int GetHashCode() => HashCode.Combine(Zones.Length, Nodes.Length);
}
