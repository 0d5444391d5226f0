using System.Diagnostics;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>The tunnel to one peer: either open, with one set of VTEPs and CIDRs, or closed.</summary>
public sealed class Tunnel : IEntity<Tunnel.State>
{
    public const string PersistenceKind = "tunnel";

    /// <param name="network">A virtual network; null for the default one.</param>
    public static PersistenceId Id(NodeName peer, NetworkName? network = null) => TunnelEvent.IdOf(network, peer);

    public abstract record Command : ICommand
    {
        private Command()
        {
        }

        public sealed record Open(TunnelEvent.TunnelOpened Desired) : Command;

        public sealed record Close(NodeName Peer, string Reason, NetworkName? Network = null) : Command;
    }

    public sealed record State(TunnelEvent.TunnelOpened? Open);

    public string Kind => PersistenceKind;

    public string StateManifest => "tunnel-state/1";

    public JsonTypeInfo<State> StateJson => NodeStateJson.Default.TunnelState;

    /// <summary>Idle tunnels are passivated: a node has thousands, and each changes about once.</summary>
    public bool StaysInMemory => false;

    public State Initial { get; } = new((TunnelEvent.TunnelOpened?)null);

    public Decision Decide(State state, ICommand command, DateTimeOffset at) => command switch
    {
        Command.Open open when AreEqual(state.Open, open.Desired) => Decision.Nothing,
        Command.Open open => Decision.Accept(open.Desired),
        Command.Close when state.Open is null => Decision.Nothing,
        Command.Close close => Decision.Accept(new TunnelEvent.TunnelClosed(close.Peer, close.Reason, close.Network)),
        _ => throw new UnreachableException(command.ToString()),
    };

    public State Evolve(State state, IEvent e) => e switch
    {
        TunnelEvent.TunnelOpened opened => new State(opened),
        TunnelEvent.TunnelClosed => new State((TunnelEvent.TunnelOpened?)null),
        _ => throw new UnreachableException(e.ToString()),
    };

    public IEnumerable<Effect> React(State state, IEvent e) => [];

    public IEnumerable<Effect> Resume(State state) => [];

    /// <summary>Compares by value. The records themselves compare their arrays by reference.</summary>
    public static bool AreEqual(TunnelEvent.TunnelOpened? left, TunnelEvent.TunnelOpened right) =>
        left is not null && left.Peer == right.Peer && left.PeerUid == right.PeerUid && left.Key == right.Key && left.RoutedVni == right.RoutedVni
        && left.Vteps.SequenceEqual(right.Vteps) && left.PodCidrs.SequenceEqual(right.PodCidrs)
        && (left.Addresses ?? []).SequenceEqual(right.Addresses ?? []) && (left.VtepMacs ?? []).SequenceEqual(right.VtepMacs ?? [])
        && PodHostPort.AreSame(left.HostPorts, right.HostPorts);
}
