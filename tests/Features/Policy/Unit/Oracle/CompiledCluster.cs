using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>Gives a cluster's objects to the policies of each node, as the nodes' agents do with what they read and ask each other for.</summary>
/// <param name="nodes">The nodes whose policies are of interest. The pods of the others are there too.</param>
internal sealed class CompiledCluster(params IEnumerable<LabNode> nodes)
{
    public static readonly ImmutableArray<Cidr> PodBlocks = [Cidr.Parse("10.244.0.0/16"), Cidr.Parse("fd00:10:244::/48")];

    private readonly PeerIndex _peers = new();
    private readonly Dictionary<LabNode, CompiledNode> _nodes = nodes.ToDictionary(node => node, node => new CompiledNode(node));

    public CompiledNode this[LabNode node] => _nodes[node];

    public static CompiledCluster Of(ApiObjects cluster, params IEnumerable<LabNode> nodes)
    {
        var compiled = new CompiledCluster(nodes);
        foreach (var o in cluster.All)
            compiled.Set(o);
        compiled.Settle("everything is new");
        return compiled;
    }

    /// <summary>A new or changed object.</summary>
    public void Set(JsonObject o)
    {
        switch (o.Text("kind"))
        {
            case "Node":
                _peers.SetNode(o.Name(), CompiledNode.LabelsOf(o), [.. o["status"].Items("addresses").Select(a => IpAddress.Parse(a.Text("address")!))]);
                break;
            case "Namespace":
                _peers.SetNamespace(o.Name(), CompiledNode.LabelsOf(o));
                break;
            case "EndpointSlice":
                _peers.SetApiServers(o.Name(), ApiServerService.AddressesOf(o.Deserialize(EndpointSliceObject.Resource.Json)!));
                break;
            case "Pod" when CompiledNode.PodOf(o) is { } pod:
                _peers.SetPod(pod);
                break;
            case "Pod":
                _peers.RemovePod(o.Namespace()!, o.Name());
                break;
        }
        foreach (var node in _nodes.Values)
            node.Set(o);
    }

    public void Remove(JsonObject o)
    {
        if (o.Text("kind") == "Pod")
            _peers.RemovePod(o.Namespace()!, o.Name());
        else if (o.Text("kind") == "EndpointSlice")
            _peers.SetApiServers(o.Name(), []);
        foreach (var node in _nodes.Values)
            node.Remove(o);
    }

    /// <summary>Tells each node who is in the sets that it follows, and journals what has changed for it.</summary>
    public void Settle(string because)
    {
        var changed = _peers.TakeChanged();
        foreach (var node in _nodes.Values)
            node.Settle(_peers, changed, because);
    }

    /// <summary>Begins a node's policies anew, as a restarted agent does: it has its journal, and reads everything again.</summary>
    /// <returns>What it journals then.</returns>
    public PoliciesChanged Restart(LabNode node, ApiObjects cluster)
    {
        var restarted = new CompiledNode(node, _nodes[node]);
        foreach (var o in cluster.All)
            restarted.Set(o);
        _nodes[node].Leave(_peers);
        _nodes[node] = restarted;
        return restarted.Settle(_peers, [], "the agent has started");
    }
}
