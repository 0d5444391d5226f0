using System.Globalization;
using System.Text.Json;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Asks another agent which node announces each virtual IP, because it may reach the cluster store when this one can't.</summary>
internal sealed class RemoteAssignments(RemoteAgents agents)
{
    /// <param name="after">The sequence number of the last assignment event that this agent knows.</param>
    /// <returns>Null if the agent does not answer.</returns>
    public async Task<KnownAssignments?> QueryAsync(NodeName node, long after, CancellationToken cancellationToken)
    {
        var query = string.Create(CultureInfo.InvariantCulture, $"{VirtualIpPaths.AddressAssignments}?after={after}");
        try
        {
            return KnownAssignments.Parse(await agents.GetAsync(node, query, cancellationToken));
        }
        catch (Exception e) when (e is IOException or JsonException or OperationCanceledException)
        {
            return null;
        }
    }
}
