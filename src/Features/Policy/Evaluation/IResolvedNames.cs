using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Implemented by the feature that knows which domain names a node's pods have resolved.</summary>
public interface IResolvedNames : IContribution
{
    /// <summary>The names under which rules see the target of a new connection from one of the node's pods.</summary>
    IEnumerable<string> NamesOf(NodeState state, ConnectionTuple connection);
}
