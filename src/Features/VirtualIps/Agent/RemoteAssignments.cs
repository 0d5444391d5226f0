using System.Globalization;
using System.Text.Json;
using Fabric.Agent.Remoting;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Asks another agent which node announces each virtual IP, because it may reach the cluster store when this one can't.</summary>
/// <param name="remoting">Null: other agents can't be asked.</param>
internal sealed class RemoteAssignments(AgentRemoting? remoting, NodeProjection projection)
{
    /// <param name="after">The sequence number of the last assignment event that this agent knows.</param>
    /// <returns>Null if the agent does not answer.</returns>
    public async Task<KnownAssignments?> QueryAsync(NodeName node, long after, CancellationToken cancellationToken)
    {
        if (remoting is null)
            return null;
        var underlay = projection.State.Tunnels.GetValueOrDefault(node) is { Vteps: [var vtep, ..] } ? vtep.ToIPAddress() : null;
        var query = string.Create(CultureInfo.InvariantCulture, $"{VirtualIpPaths.AddressAssignments}?after={after}");
        var status = 0;
        using var body = new MemoryStream();
        try
        {
            await Task.Run(() => remoting.QueryAsync(node, underlay, query, s => status = s, body, cancellationToken), cancellationToken);
            return status == 200 ? KnownAssignments.Parse(body.ToArray()) : null;
        }
        catch (Exception e) when (e is IOException or JsonException or OperationCanceledException)
        {
            return null;
        }
    }
}
