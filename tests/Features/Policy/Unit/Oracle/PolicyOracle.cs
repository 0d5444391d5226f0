using System.Collections.Immutable;
using System.Net;
using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>
/// Says whether a cluster's policies allow a connection, by going through the objects as the API describes their fields. It is slow, keeps nothing,
/// and shares no code with what it judges.
/// </summary>
internal sealed class PolicyOracle(ApiObjects cluster)
{
    public Verdict Judge(Connection connection)
    {
        var client = cluster.InterfaceAt(connection.Source, connection.Network);
        var server = cluster.InterfaceAt(connection.Destination, connection.Network);
        return new Verdict(
            client is null ? Decision.NoPod : Decide(new Side(client, "egress", "to", connection, connection.Destination, server, server?.Pod)),
            server is null ? Decision.NoPod : Decide(new Side(server, "ingress", "from", connection, connection.Source, client, server.Pod)));
    }

    /// <summary>Asks tier by tier; the first that decides has the last word. What nobody decides is allowed.</summary>
    private Decision Decide(Side side)
    {
        // ingress, from: a pod's own node always reaches it.
        if (side.IsIngress && side.Connection.FromNode == side.Node)
            return Decision.OwnNode;
        ImmutableArray<JsonNode> read = [];
        foreach (var decision in Tiers(side).OfType<Decision>())
        {
            read = [.. read, .. decision.Read];
            if (!decision.IsPass)
                return decision with { Read = read };
        }
        return Decision.Unforbidden with { Read = read };
    }

    private IEnumerable<Decision?> Tiers(Side side)
    {
        // ClusterNetworkPolicies are about the pods' default network.
        if (side.Own.Network is null)
            yield return ClusterNetworkPolicyOracle.Decide(side, cluster, "Admin");
        yield return TrafficPolicyOracle.Match(side, cluster) ?? NetworkPolicyOracle.Decide(side, cluster) ?? TrafficPolicyOracle.Isolate(side, cluster);
        if (side.Own.Network is null)
            yield return ClusterNetworkPolicyOracle.Decide(side, cluster, "Baseline");
    }
}

/// <summary>One end of a connection: the pod whose policies are asked, and what they see of the other end.</summary>
/// <param name="Rules">The field that has the rules for this direction: ingress or egress.</param>
/// <param name="Peers">The field of a rule that says who the other end may be: from or to.</param>
/// <param name="OtherAddress">The other end's address.</param>
/// <param name="Other">The pod's interface that has it, if any.</param>
/// <param name="Server">The pod that is connected to, if any: ports are always its own.</param>
internal sealed record Side(
    PodInterface Own, string Rules, string Peers, Connection Connection, IPAddress OtherAddress, PodInterface? Other, JsonObject? Server)
{
    public bool IsIngress => Rules == "ingress";

    /// <summary>The other end, if that is a node with one of the addresses that it has among those of pods. Policies name it by its own.</summary>
    public LabNode? NodeAmongPods => Connection.Network is null && (IsIngress ? Connection.FromNode : Connection.ToNode) is { } name
        && LabNode.Of(name) is var node && node.HasAmongPods(OtherAddress) ? node : null;

    /// <summary>Where the pod runs.</summary>
    public string? Node => Own.Pod["spec"].Text("nodeName");
}
