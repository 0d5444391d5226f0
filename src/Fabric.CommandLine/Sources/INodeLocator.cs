using Fabric.Messages;

namespace Fabric.CommandLine.Sources;

/// <summary>Finds the node for a question about an address that belongs to no node's pod CIDR.</summary>
public interface INodeLocator : IContribution
{
    /// <returns>The node at which packets from outside the cluster arrive; null if the address is not the feature's.</returns>
    /// <exception cref="CommandException">The agent does not answer.</exception>
    Task<NodeName?> FindAsync(AgentClient agent, IpAddress address, CancellationToken cancellationToken);
}
