using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>A feature's part in <c>fabric-node dry-run</c>: connections whose verdicts an upgrade must not change.</summary>
public interface IDryRunSource : IContribution
{
    /// <summary>Further ones are not evaluated.</summary>
    const int MaxPackets = 4000;

    IEnumerable<PacketQuestion> PacketsOf(NodeState state, string stateDirectory);
}
