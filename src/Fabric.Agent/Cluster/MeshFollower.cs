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

    /// <summary>How long the journal may take to have a change, before the change is sent again.</summary>
    private static readonly TimeSpan VerifyDelay = TimeSpan.FromSeconds(2);

    private static readonly WorkQueueOptions s_queueOptions = new("tunnels") { Applies = "tunnels to other nodes", MaxBackoff = VerifyDelay };

    /// <summary>The pause after a change, per peer. Each change makes several reconcilers visit all peers, so a larger mesh batches for longer.</summary>
    private static readonly TimeSpan PausePerPeer = TimeSpan.FromMilliseconds(0.1);

    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(30);

    private WorkQueue? _queue;
    private (object? Mesh, object? Tunnels) _synced;

    /// <summary>The peers whose tunnels the last pass has changed.</summary>
    private HashSet<NodeName> _sent = [];

    /// <summary>The virtual network; null for the default one.</summary>
    public FollowedNetwork? VirtualNetwork => joined;

    private Vni? RoutedVni => joined is { IsRouted: true } ? joined.Vni : null;

    private object Tunnels => joined is null ? projection.State.Tunnels : projection.State.NetworkTunnels;

    /// <summary>
    /// Whether the mesh has been read and this node's journal has all its tunnels. Only then do their flows survive a reconcile pass. The journal gets the
    /// tunnels asynchronously, so it lags behind the mesh.
    /// </summary>
    public bool IsApplied => State is { } state && !PendingChanges(state).Any();

    public override async Task RunAsync(FollowContext context, CancellationToken cancellationToken)
    {
        var queue = _queue = context.Queues.Create(s_queueOptions);
        projection.Changed += VerifyLater;
        try
        {
            await TaskGroup.RunAsync(token => [base.RunAsync(context, token), queue.RunAsync(ReconcileTunnelsAsync, token)], cancellationToken);
        }
        finally
        {
            projection.Changed -= VerifyLater;
        }

        void VerifyLater()
        {
            if (!ReferenceEquals(_synced.Tunnels, Tunnels))
                queue.AddAfter(VerifyDelay);
        }
    }

    private async ValueTask<WorkResult> ReconcileTunnelsAsync(CancellationToken cancellationToken)
    {
        if (State is not { } state || ReferenceEquals(_synced.Mesh, state) && ReferenceEquals(_synced.Tunnels, Tunnels))
            return WorkResult.Done;
        var changes = PendingChanges(state).ToList();
        var isRepeated = changes.Exists(change => _sent.Contains(change.Peer));
        (_synced, _sent) = (changes.Count == 0 ? (state, Tunnels) : default, [.. changes.Select(change => change.Peer)]);
        if (changes.Count == 0)
            return WorkResult.Done;
        // A tunnel's event reaches the journal after the reply. So only a change that had to be sent again counts as still waiting.
        var result = await ApplyChangesAsync(changes, cancellationToken) is { } failure ? WorkResult.FailedIf(failure)
            : isRepeated ? WorkResult.ContinueAfter(VerifyDelay)
            : WorkResult.RequeueAfter(VerifyDelay);
        return result with { Pause = PausePerPeer * state.Joined.Count };
    }

    /// <returns>Why a change failed, or null.</returns>
    private async Task<string?> ApplyChangesAsync(List<TunnelChange> changes, CancellationToken cancellationToken)
    {
        // Thousands of tunnels then cost one OpenFlow bundle and one nft transaction.
        using var deferral = changes.Count > BatchSize ? projection.DeferChanged() : null;
        string? failure = null;
        foreach (var batch in changes.Chunk(BatchSize))
        {
            cancellationToken.ThrowIfCancellationRequested();
            var replies = batch.Select(change =>
                host.AskAsync(Tunnel.Id(change.Peer, joined?.Network), change.Command, new AskContext(CorrelationId.None, AskTimeout, change.Cause))).ToList();
            foreach (var reply in replies)
                failure = StoreRequest.FailureOf(await reply) ?? failure;
        }
        await projection.WhenAppliedAsync(projection.Journal.LastOrdering, cancellationToken);
        return failure;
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
                peer.Node, peer.NodeUid, peer.Vteps, peer.PodCidrs, joined?.Network, RoutedVni: RoutedVni, Addresses: peer.Addresses)
            {
                HostPorts = peer.HostPorts,
            };
            yield return new TunnelChange(peer.Node, new Tunnel.Command.Open(opened), CauseOf(peer.Node.Value));
        }
    }

    private bool IsOpen(IReadOnlyDictionary<NodeName, TunnelEvent.TunnelOpened> open, MeshEvent.VtepJoined peer) =>
        open.TryGetValue(peer.Node, out var tunnel) && tunnel.PeerUid == peer.NodeUid && tunnel.RoutedVni == RoutedVni
        && tunnel.Vteps.SequenceEqual(peer.Vteps) && tunnel.PodCidrs.SequenceEqual(peer.PodCidrs)
        && (tunnel.Addresses ?? []).SequenceEqual(peer.Addresses ?? [])
        && PodHostPort.AreSame(tunnel.HostPorts, peer.HostPorts);

    private IEnumerable<MeshEvent.VtepJoined> Peers(VtepMesh.State state) => state.Joined.Values.Where(v => v.Node != node.Options.NodeName);

    protected override string? SubjectOf(IEvent e) => e switch
    {
        MeshEvent.VtepJoined joined => joined.Node.Value,
        MeshEvent.VtepLeft left => left.Node.Value,
        _ => null,
    };

    protected override Task OnStateAsync(VtepMesh.State state)
    {
        _queue!.Retry();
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
