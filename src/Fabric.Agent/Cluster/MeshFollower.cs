using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Datapath;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>Keeps a tunnel to every other node of a network's mesh, and to no other.</summary>
/// <param name="joined">The virtual network; null for the default one.</param>
public sealed class MeshFollower(NodeParameters node, IEntityHost host, NodeFold fold, AgentLog log, FollowedNetwork? joined = null)
    : StreamFollower<VtepMesh.State>(new VtepMesh(), joined is null ? VtepMesh.Id(node.Network) : VtepMesh.Id(joined.Network, joined.Vni))
{
    private static readonly TimeSpan LookAgainAfter = TimeSpan.FromSeconds(2);

    // The last command sent to each peer's tunnel; null means close. The fold sees the result some events later.
    private readonly Dictionary<NodeName, MeshEvent.VtepJoined?> _told = [];

    /// <summary>The virtual network; null for the default one.</summary>
    public FollowedNetwork? Joined => joined;

    private Vni? RoutedVni => joined is { IsRouted: true } ? joined.Vni : null;

    /// <summary>How this node's options differ from the mesh, or null.</summary>
    public string? Mismatch { get; private set; }

    /// <summary>
    /// Whether the mesh has been read and this node's journal has all its tunnels. Only then do their flows survive a reconcile pass. The journal gets the
    /// tunnels some events after the mesh was read.
    /// </summary>
    public bool IsCarriedOut => State is { } state && IsDone(state);

    public override Task RunAsync(FollowContext context, CancellationToken cancellationToken) =>
        TaskGroup.RunAsync(term => [base.RunAsync(context, term), LookAgainAsync(context.Time, term)], cancellationToken);

    /// <summary>
    /// Repeats tunnel commands that had no effect. Commands are sent without waiting for a reply: the journal may have refused the event, or the fold may not
    /// yet have seen a tunnel that had to be closed. The next mesh event may not come for a long time.
    /// </summary>
    private async Task LookAgainAsync(TimeProvider time, CancellationToken cancellationToken)
    {
        while (true)
        {
            await Task.Delay(LookAgainAfter, time, cancellationToken);
            var open = Open();
            foreach (var closed in _told.Where(t => t.Value is null && !open.ContainsKey(t.Key)).Select(t => t.Key).ToList())
                _told.Remove(closed);
            if (State is { } state && !IsDone(state))
                Tell(state, isRepeat: true);
        }
    }

    private bool IsDone(VtepMesh.State state)
    {
        var open = Open();
        return open.Keys.All(state.Joined.ContainsKey) && Peers(state).All(v => IsOpen(open, v));
    }

    private bool IsOpen(IReadOnlyDictionary<NodeName, TunnelEvent.TunnelOpened> open, MeshEvent.VtepJoined peer) =>
        open.TryGetValue(peer.Node, out var tunnel) && tunnel.PeerUid == peer.NodeUid && tunnel.RoutedVni == RoutedVni
        && tunnel.Vteps.SequenceEqual(peer.Vteps) && tunnel.PodCidrs.SequenceEqual(peer.PodCidrs)
        && (tunnel.Addresses ?? []).SequenceEqual(peer.Addresses ?? []);

    private IEnumerable<MeshEvent.VtepJoined> Peers(VtepMesh.State state) => state.Joined.Values.Where(v => v.Node != node.Options.NodeName);

    protected override string? SubjectOf(IEvent e) => e switch
    {
        MeshEvent.VtepJoined joined => joined.Node.Value,
        MeshEvent.VtepLeft left => left.Node.Value,
        _ => null,
    };

    protected override Task ActAsync(VtepMesh.State state)
    {
        Compare(state.Opened);
        Tell(state, isRepeat: false);
        return Task.CompletedTask;
    }

    /// <summary>
    /// Sends commands to the tunnels that have changed since their last command. The first call covers all tunnels, because an activated tunnel resolves its
    /// neighbours, which are unknown after a reboot.
    /// </summary>
    /// <param name="isRepeat">Whether to resend commands that have not taken effect.</param>
    private void Tell(VtepMesh.State state, bool isRepeat)
    {
        var open = Open();
        // Close tunnels first: another peer may have the addresses of one that has left.
        foreach (var gone in open.Keys.Union(_told.Keys).Where(peer => !state.Joined.ContainsKey(peer)).ToList())
        {
            if (_told.TryGetValue(gone, out var last) && last is null && !(isRepeat && open.ContainsKey(gone)))
                continue;
            _told[gone] = null;
            host.Tell(Tunnel.Id(gone, joined?.Network),
                new Tunnel.Command.Close(gone, "it is no longer in the mesh", joined?.Network), CorrelationId.None, CauseOf(gone.Value));
        }
        foreach (var peer in Peers(state))
        {
            if (_told.GetValueOrDefault(peer.Node) is { } last && IsSame(last, peer) && !(isRepeat && !IsOpen(open, peer)))
                continue;
            _told[peer.Node] = peer;
            host.Tell(Tunnel.Id(peer.Node, joined?.Network), new Tunnel.Command.Open(
                new TunnelEvent.TunnelOpened(peer.Node, peer.NodeUid, peer.Vteps, peer.PodCidrs, joined?.Network, RoutedVni: RoutedVni,
                    Addresses: peer.Addresses)),
                CorrelationId.None, CauseOf(peer.Node.Value));
        }
    }

    // Records compare immutable arrays by reference, and a snapshot brings new ones.
    private static bool IsSame(MeshEvent.VtepJoined a, MeshEvent.VtepJoined b) =>
        ReferenceEquals(a, b) || a.NodeUid == b.NodeUid && a.Vteps.SequenceEqual(b.Vteps) && a.PodCidrs.SequenceEqual(b.PodCidrs)
        && (a.Addresses ?? []).SequenceEqual(b.Addresses ?? []);

    private IReadOnlyDictionary<NodeName, TunnelEvent.TunnelOpened> Open() => joined is null
        ? OfMembers(fold.State.Tunnels)
        : fold.State.NetworkTunnels.Values.Where(t => t.Network == joined.Network).ToImmutableSortedDictionary(t => t.Peer, t => t);

    /// <summary>Excludes peers that were never in the mesh. A peer that joins the mesh gets its tunnel from this follower.</summary>
    private static ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened> OfMembers(
        ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened> tunnels) =>
        tunnels.RemoveRange(tunnels.Where(t => t.Value.Key is not null).Select(t => t.Key));

    /// <summary>
    /// Reports options that differ from the mesh's. The node stays ready, because pods can still be attached (CNI SPEC 1.1, STATUS).
    /// </summary>
    private void Compare(MeshEvent.MeshOpened? opened)
    {
        var options = node.Options;
        // A virtual network gets its VNI from the cluster, and shares the other settings with the default network.
        var mismatch = opened is null || joined is not null
            || (opened.Vni, opened.Overlay, opened.OverlayPort) == (options.Vni, options.Overlay, options.OverlayPort)
            ? null
            : $"the mesh uses {opened.Overlay.ToString().ToLowerInvariant()} port {opened.OverlayPort} with VNI {opened.Vni}, and "
                + $"this node's options say {options.Overlay.ToString().ToLowerInvariant()} port {options.OverlayPort} with VNI {options.Vni}; "
                + "pods here reach no other node: correct --overlay, --overlay-port or --vni";
        if (mismatch is not null && mismatch != Mismatch)
            log.Error(mismatch, null);
        Mismatch = mismatch;
    }
}

/// <summary>A virtual network whose mesh a node follows.</summary>
public sealed record FollowedNetwork(NetworkName Network, Vni Vni, bool IsRouted);
