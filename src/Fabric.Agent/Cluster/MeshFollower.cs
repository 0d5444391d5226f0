using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>Keeps a tunnel to every other node in a network's mesh (its set of tunnel endpoints), and closes all other tunnels.</summary>
/// <param name="joined">The virtual network; null for the default one.</param>
public sealed class MeshFollower(NodeParameters node, IEntityHost host, NodeProjection projection, FollowedNetwork? joined = null)
    : StreamFollower<VtepMesh.State>(new VtepMesh(), joined is null ? VtepMesh.Id(node.Network) : VtepMesh.Id(joined.Network, joined.Vni),
        inUse: state => joined is null ? StateInUse.Mesh(node, state) : StateInUse.Mesh(node, state, joined.Network))
{
    /// <summary>How many tunnels change at a time. Their actors are passivated before the next ones start.</summary>
    private const int BatchSize = 256;

    private static readonly TimeSpan ResyncInterval = TimeSpan.FromSeconds(2);

    /// <summary>The pause after a change, per peer. Each change makes several reconcilers visit all peers, so a larger mesh batches for longer.</summary>
    private static readonly TimeSpan PausePerPeer = TimeSpan.FromMilliseconds(0.1);

    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(30);

    private readonly AsyncSignal _wake = new();
    private (object? Mesh, object? Tunnels) _synced;

    /// <summary>The virtual network; null for the default one.</summary>
    public FollowedNetwork? VirtualNetwork => joined;

    private Vni? RoutedVni => joined is { IsRouted: true } ? joined.Vni : null;

    /// <summary>
    /// Whether the mesh has been read and this node's journal has all its tunnels. Only then do their flows survive a reconcile pass. The journal gets the
    /// tunnels asynchronously, so it lags behind the mesh.
    /// </summary>
    public bool IsApplied => State is { } state && !PendingChanges(state).Any();

    public override Task RunAsync(FollowContext context, CancellationToken cancellationToken) =>
        TaskGroup.RunAsync(groupToken => [base.RunAsync(context, groupToken), ReconcileTunnelsAsync(context.Time, groupToken)], cancellationToken);

    /// <summary>Reconciles on each mesh change, and periodically: a journal write may have failed, and the next change may be far off.</summary>
    private async Task ReconcileTunnelsAsync(TimeProvider time, CancellationToken cancellationToken)
    {
        while (true)
        {
            await _wake.WaitAsync(ResyncInterval, time, cancellationToken);
            object tunnels = joined is null ? projection.State.Tunnels : projection.State.NetworkTunnels;
            if (State is not { } state || ReferenceEquals(_synced.Mesh, state) && ReferenceEquals(_synced.Tunnels, tunnels))
                continue;
            var changes = PendingChanges(state).ToList();
            _synced = changes.Count == 0 ? (state, tunnels) : default;
            if (changes.Count == 0)
                continue;
            await ApplyChangesAsync(changes, cancellationToken);
            await Task.Delay(PausePerPeer * state.Joined.Count, time, cancellationToken);
        }
    }

    private async Task ApplyChangesAsync(List<TunnelChange> changes, CancellationToken cancellationToken)
    {
        // Thousands of tunnels then cost one OpenFlow bundle and one nft transaction.
        using var deferral = changes.Count > BatchSize ? projection.DeferChanged() : null;
        foreach (var batch in changes.Chunk(BatchSize))
        {
            cancellationToken.ThrowIfCancellationRequested();
            var replies = batch.Select(change =>
                host.AskAsync(Tunnel.Id(change.Peer, joined?.Network), change.Command, new AskContext(CorrelationId.None, AskTimeout, change.Cause))).ToList();
            foreach (var reply in replies)
                await reply;
        }
        await projection.WhenAppliedAsync(projection.Journal.LastOrdering, cancellationToken);
    }

    /// <summary>The commands that bring the tunnels in line with the mesh.</summary>
    private IEnumerable<TunnelChange> PendingChanges(VtepMesh.State state)
    {
        var open = OpenTunnels();
        // Close tunnels first: another peer may have the addresses of one that has left.
        foreach (var departed in open.Keys.Where(peer => !state.Joined.ContainsKey(peer)))
            yield return new TunnelChange(
                departed, new Tunnel.Command.Close(departed, "it is no longer in the mesh", joined?.Network), CauseOf(departed.Value));
        foreach (var peer in Peers(state).Where(peer => !IsOpen(open, peer)))
        {
            var opened = new TunnelEvent.TunnelOpened(
                peer.Node, peer.NodeUid, peer.Vteps, peer.PodCidrs, joined?.Network, RoutedVni: RoutedVni, Addresses: peer.Addresses);
            yield return new TunnelChange(peer.Node, new Tunnel.Command.Open(opened), CauseOf(peer.Node.Value));
        }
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

    protected override Task OnStateAsync(VtepMesh.State state)
    {
        _wake.Set();
        return Task.CompletedTask;
    }

    private IReadOnlyDictionary<NodeName, TunnelEvent.TunnelOpened> OpenTunnels() => joined is null
        ? MemberTunnels(projection.State.Tunnels)
        : projection.State.NetworkTunnels.Values.Where(t => t.Network == joined.Network).ToImmutableSortedDictionary(t => t.Peer, t => t);

    /// <summary>The tunnels to mesh members. Those with an explicit tunnel key lead to another CNI plugin's nodes, and are not managed here.</summary>
    private static ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened> MemberTunnels(
        ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened> tunnels) =>
        tunnels.RemoveRange(tunnels.Where(t => t.Value.Key is not null).Select(t => t.Key));

    private sealed record TunnelChange(NodeName Peer, Tunnel.Command Command, Causation? Cause);
}

/// <summary>A virtual network whose mesh a node follows.</summary>
public sealed record FollowedNetwork(NetworkName Network, Vni Vni, bool IsRouted);
