using Fabric.Messages;

namespace Fabric.CommandLine.Sources;

/// <summary>Finds the node for a query about an address outside all nodes' pod CIDRs.</summary>
public interface INodeLocator : IContribution
{
    /// <returns>The node at which packets from outside the cluster arrive; null if the feature does not manage the address.</returns>
    /// <exception cref="CommandException">The agent does not answer.</exception>
    Task<NodeName?> FindAsync(AgentClient agent, IpAddress address, CancellationToken cancellationToken);
}
