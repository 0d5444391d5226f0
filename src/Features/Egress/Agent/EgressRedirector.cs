using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Egress.Agent;

/// <summary>Sends <see cref="EgressRedirects"/> for this node's egress IPs to the nodes whose agents are down or unreachable.</summary>
/// <remarks>A redirect is a packet from which the receiving bridge learns that an egress IP has moved, without its agent. Lives on the event loop.</remarks>
internal sealed class EgressRedirector(NodeName self, IEgressSource cluster, ClusterLink link, NodeProjection projection, ISwitch ovs, TimeProvider time)
    : IAgentPart
{
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var version = cluster.Changes.Count;
            // Reading the egress objects is the expensive part, and rarely needed.
            var absent = link.AbsentMembers.ToList();
            var localIps = (absent.Count == 0 ? [] : cluster.Read()?.All ?? [])
                .SelectMany(o => o.Path.EgressIps.Where(e => e.Node == self).Select(e => (o.Path.Number, e.Address.IsV6))).ToList();
            if (localIps.Count == 0)
            {
                await cluster.Changes.WaitAsync(version, cancellationToken);
                continue;
            }
            await SendAsync(Redirects(projection.State, localIps, absent), cancellationToken);
            await Task.Delay(EgressRedirects.Interval, time, cancellationToken);
        }
    }

    private static IEnumerable<PacketOut> Redirects(NodeState state, List<(EgressNumber Number, bool IsV6)> localIps, List<NodeName> nodes)
    {
        if (state.Bridge.Configured is not { } bridge)
            return [];
        var network = FlowPlan.NetworkOf(bridge);
        return nodes.Select(state.Tunnels.GetValueOrDefault).OfType<TunnelEvent.TunnelOpened>().Where(tunnel => tunnel.Key is null)
            .Select(tunnel => new Peer { Vteps = tunnel.Vteps, PodCidrs = tunnel.PodCidrs })
            .SelectMany(peer => localIps.Select(ip => EgressRedirects.CreatePacket(network, peer, ip.Number, ip.IsV6))).OfType<PacketOut>();
    }

    private async Task SendAsync(IEnumerable<PacketOut> redirects, CancellationToken cancellationToken)
    {
        try
        {
            foreach (var redirect in redirects)
                await ovs.SendPacketAsync(redirect, cancellationToken);
        }
        catch (SwitchException)
        {
            // The reconciler reports a lost OpenFlow connection, and the redirects are resent after the interval.
        }
    }
}
