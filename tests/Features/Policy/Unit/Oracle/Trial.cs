using System.Net;
using Fabric.Messages;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>A cluster's objects as the oracle reads them, and as the nodes' flows have them.</summary>
internal sealed class Trial(ApiObjects cluster, CompiledCluster compiled, IReadOnlyCollection<LabSwitch> switches)
{
    private readonly PolicyOracle _oracle = new(cluster);
    private readonly Journey _journey = new(cluster, switches);

    public static Trial Of(ApiObjects cluster)
    {
        var compiled = CompiledCluster.Of(cluster, LabNode.All);
        var switches = LabNode.All.Select(node => new LabSwitch(node)).ToArray();
        foreach (var at in switches)
            at.Update(cluster, compiled[at.Node].State);
        return new Trial(cluster, compiled, switches);
    }

    /// <summary>What is other than the API says; null if nothing is.</summary>
    public string? Difference(Connection connection, Coverage? coverage = null)
    {
        var verdict = _oracle.Judge(connection);
        coverage?.Count("connections");
        coverage?.Count("egress", verdict.Egress);
        coverage?.Count("ingress", verdict.Ingress);
        if (connection.ToNode is { } node && node == NodeOf(connection.Source) && verdict.Egress.Read.Length > 0)
            coverage?.Count($"to the own node {(verdict.IsAllowed == true ? "allowed" : "denied")}");
        // Where the API leaves it open, the flows may do either.
        if (verdict.IsAllowed is not { } allowed)
            return null;
        if (Allows(connection) != allowed)
            return $"the compiled rules {(allowed ? "deny" : "allow")} it";
        // Of the rarer packets one is enough: each takes as long as any other.
        foreach (var leg in new[] { Leg.First, Leg.Reply, connection.Port % 2 == 0 ? Leg.Later : Leg.Error })
        {
            var fault = _journey.WhyNotDelivered(connection, leg);
            if (fault is null != allowed)
                return $"its packet ({leg}) {(fault is null ? "is delivered" : $"is not delivered: {fault}")}";
        }
        return null;
    }

    /// <summary>The difference with the fewest objects that show it.</summary>
    public string Explain(Connection connection)
    {
        var small = Shrinking.Shrink(cluster, smaller => IsPossible(connection, smaller) && Of(smaller).Difference(connection) is not null);
        // A difference that only the changes before have led to is not there after a fresh start.
        var difference = Of(small).Difference(connection) ?? $"{Difference(connection)}, which a fresh start mends";
        return $"{connection}\nthe API says: {new PolicyOracle(small).Judge(connection)}\nbut {difference}\nwith these objects:\n{Yaml.Of(small.All)}";
    }

    /// <summary>Whether the ends of the connection are still what they were.</summary>
    private bool IsPossible(Connection connection, ApiObjects smaller) => new[] { connection.Source, connection.Destination }.All(address =>
        cluster.InterfaceAt(address, connection.Network)?.Pod.Key() == smaller.InterfaceAt(address, connection.Network)?.Pod.Key());

    private bool Allows(Connection connection) =>
        Allows(connection, PolicyDirection.Egress, connection.Source, connection.Destination, connection.ToNode)
        && Allows(connection, PolicyDirection.Ingress, connection.Destination, connection.Source, connection.FromNode);

    private string? NodeOf(IPAddress pod) => cluster.InterfaceAt(pod, null)?.Pod["spec"].Text("nodeName");

    private bool Allows(Connection connection, PolicyDirection direction, IPAddress own, IPAddress other, string? node)
    {
        if (cluster.InterfaceAt(own, connection.Network) is not { Pod: var pod })
            return true;
        var (at, network) = (pod["spec"].Text("nodeName"), connection.Network is { } name ? new NetworkName(name) : (NetworkName?)null);
        return PolicyStateJudge.Allows(compiled[LabNode.Of(at)].State, PodPolicies.KeyOf(pod.Namespace()!, pod.Name(), network),
            direction, IpAddress.From(other), at == node, connection.Protocol, (ushort)connection.Port);
    }
}
