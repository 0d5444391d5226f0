using Fabric.Agent.Remoting;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Sends requests to other nodes' agents. Lives on the event loop.</summary>
/// <param name="remoting">Null: other agents can't be asked.</param>
internal sealed class RemoteAgents(AgentRemoting? remoting, NodeProjection projection)
{
    /// <returns>The body of the response.</returns>
    /// <exception cref="IOException">The agent does not answer, or refuses the request.</exception>
    public async Task<byte[]> GetAsync(NodeName node, string query, CancellationToken cancellationToken)
    {
        if (remoting is null)
            throw new IOException($"node {node} can't be asked, because this agent runs with --remoting-address off");
        var underlay = projection.State.Tunnels.GetValueOrDefault(node) is { Vteps: [var vtep, ..] } ? vtep.ToIPAddress() : null;
        var status = 0;
        using var body = new MemoryStream();
        await Task.Run(() => remoting.QueryAsync(node, underlay, query, s => status = s, body, cancellationToken), cancellationToken);
        return status == 200 ? body.ToArray() : throw new IOException($"the agent of node {node} answers with the status {status}");
    }
}
