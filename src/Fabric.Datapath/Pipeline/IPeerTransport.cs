using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Pipeline;

/// <summary>How pods on the default network reach the pods of a peer. Virtual networks always use the tunnel.</summary>
public interface IPeerTransport
{
    /// <summary>The flows to and from a peer, as a pure function. They are planned again whenever the peer's event changes.</summary>
    ImmutableArray<Flow> FlowsOf(NetworkParameters network, TunnelEvent.TunnelOpened peer, ulong causeSet);
}

/// <summary>Reaches every peer through the overlay's tunnel port.</summary>
public sealed class TunnelTransport : IPeerTransport
{
    public ImmutableArray<Flow> FlowsOf(NetworkParameters network, TunnelEvent.TunnelOpened peer, ulong causeSet) =>
        PeerFlows.For(network, new Peer { Vteps = peer.Vteps, PodCidrs = peer.PodCidrs, Key = peer.Key, VtepMacs = peer.VtepMacs, CauseSet = causeSet });
}
