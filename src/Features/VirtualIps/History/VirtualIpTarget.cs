using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>The virtual IP that an external client connects to, and the node that announces it.</summary>
/// <param name="Node">Null: no node announces it, or that node's journal is not available.</param>
public sealed record VirtualIpTarget(IpAddress Address, AddressAssignments.Assignment Assignment, PastNode? Node)
{
    /// <returns>Null if the packet is to another address, or is not from an external client: pods and nodes need no announcing node.</returns>
    public static VirtualIpTarget? Find(ImmutableArray<PastNode> nodes, PacketQuery query) =>
        query is { Source.Address: { } source, Target.Address: { } target } && PacketLocator.IsExternal(nodes, source)
        // Uses the node with the most recent state.
        && nodes.Where(n => n.Assignments is not null).MaxBy(n => n.State.Hlc)?.Assignments!.ByAddress.GetValueOrDefault(target) is { } assignment
            ? new VirtualIpTarget(target, assignment, nodes.FirstOrDefault(n => n.Name == assignment.Node)) : null;

    /// <summary>Why the packet can't be traced to an endpoint.</summary>
    public string DescribeEndOfTrace(PacketQuery query) => this switch
    {
        { Assignment.Node: null } => ToString(),
        { Node: null } => $"{this}; give that node's --journal too to follow it there",
        { Node.State.ProxyScope: ServiceScope.Off } => $"{this}; kube-proxy on that node forwards it, and the journal does not record its rules",
        _ when query.Port is null => $"{this}, and its host answers the ping itself",
        _ => $"{this}, and refuses it: no Service has that port there",
    };

    /// <summary>As in <c>node b announces 192.0.2.65: it is new</c>.</summary>
    public override string ToString() => $"{(Assignment.Node is { } node ? $"node {node}" : "no node")} announces {Address}: {Assignment.Reason}";
}
