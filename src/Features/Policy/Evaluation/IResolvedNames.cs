using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Implemented by the feature that knows which domain names a node's pods have resolved.</summary>
public interface IResolvedNames : IContribution
{
    /// <summary>The domain names that a local pod has resolved to a new connection's destination address.</summary>
    IEnumerable<string> NamesOf(NodeState state, ConnectionTuple connection);
}
