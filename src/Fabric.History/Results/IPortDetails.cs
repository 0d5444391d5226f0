using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.History;

/// <summary>Lets a feature add details about its ports to <c>fabric ports</c> and <c>fabric verify</c>.</summary>
public interface IPortDetails : IContribution
{
    PortEntry AddTo(PortEntry entry, PortState port, NodeState state);

    /// <summary>The port's network as <c>fabric diff</c> shows it; null if the port does not belong to this feature.</summary>
    string? NetworkOf(PortState port) => null;

    /// <summary>Compares the feature's ports in OVSDB with the desired state.</summary>
    IEnumerable<Difference> Compare(NodeState state, OpenVSwitchView rows) => [];
}
