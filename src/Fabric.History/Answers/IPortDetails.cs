using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.History;

/// <summary>A feature's part in <c>ports</c> and <c>verify</c>.</summary>
public interface IPortDetails : IContribution
{
    PortEntry AddTo(PortEntry entry, PortState port, NodeState state);

    /// <summary>The network of one of its ports, for <c>diff</c>; null for any other port.</summary>
    string? NetworkOf(PortState port) => null;

    /// <summary>How its ports in Open vSwitch's database differ from the state.</summary>
    IEnumerable<Difference> Compare(NodeState state, OpenVSwitchView rows) => [];
}
