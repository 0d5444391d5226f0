using System.Runtime.ExceptionServices;
using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>
/// Follows the mesh (the tunnel endpoints) of each virtual network that this node is in. If one is routed, it follows all other routed networks too.
/// </summary>
/// <remarks>Lives on the event loop.</remarks>
public sealed class NetworkMeshes(NodeParameters node, IEntityHost host, NodeProjection projection, NetworksFollower networks, FollowContext context)
{
    private readonly Dictionary<PersistenceId, (MeshFollower Follower, CancellationTokenSource Stop, Task Run)> _running = [];
    private readonly ChangeSignal _wake = new();
    private Exception? _failure;
    private object? _lastNetworks;

    /// <summary>For each mesh whose event stream this version can't read any further, the reason.</summary>
    public IEnumerable<string> StallReasons => _running.Values.Select(r => r.Follower.StallReason).OfType<string>();

    /// <summary>Whether <see cref="MeshFollower.IsApplied"/> is true for every virtual network whose pods this node's pods reach.</summary>
    public bool AreApplied => (networks.State is not null || !projection.State.Networks.Values.Any(n => n.IsRouted))
        && DesiredMeshes().Keys.All(id => _running.TryGetValue(id, out var running) && running.Follower.IsApplied);

    /// <summary>The other networks that the cluster's router connects to this node's networks; none if the node is in no routed network.</summary>
    public static IEnumerable<VirtualNetworks.Network> RoutedNetworks(NodeState state, VirtualNetworks.State networks) =>
        state.Networks.Values.Any(n => n.IsRouted) ? networks.Networks.Values.Where(n => n.IsRouted && !state.Networks.ContainsKey(n.Name)) : [];

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        _lastNetworks = projection.State.Networks;
        projection.Changed += OnStateChanged;
        networks.Changed += _wake.Raise;
        try
        {
            while (true)
            {
                await SyncFollowersAsync(cancellationToken);
                await _wake.NextAsync(cancellationToken);
                if (_failure is { } failure)
                    ExceptionDispatchInfo.Throw(failure);
            }
        }
        finally
        {
            projection.Changed -= OnStateChanged;
            networks.Changed -= _wake.Raise;
            foreach (var id in _running.Keys.ToList())
                await StopFollowerAsync(id);
        }
    }

    // State is immutable, so the same object means the same content.
    private void OnStateChanged()
    {
        if (ReferenceEquals(_lastNetworks, projection.State.Networks))
            return;
        _lastNetworks = projection.State.Networks;
        _wake.Raise();
    }

    private Dictionary<PersistenceId, FollowedNetwork> DesiredMeshes() => projection.State.Networks.Values
        .Select(n => new FollowedNetwork(n.Network, n.Vni, n.IsRouted))
        .Concat(networks.State is { } all ? RoutedNetworks(projection.State, all).Select(n => new FollowedNetwork(n.Name, n.Vni, IsRouted: true)) : [])
        .ToDictionary(n => VtepMesh.Id(n.Network, n.Vni));

    private async Task SyncFollowersAsync(CancellationToken cancellationToken)
    {
        var desired = DesiredMeshes();
        foreach (var id in _running.Keys.Where(id => !desired.ContainsKey(id)).ToList())
        {
            await StopFollowerAsync(id);
            context.Connectivity.ClearFault(id.ToString());
            context.Replicas.Checkpoints.Delete(id);
        }
        foreach (var (id, network) in desired)
        {
            if (_running.TryGetValue(id, out var existing) && existing.Follower.VirtualNetwork == network)
                continue;
            if (existing.Run is not null)
                await StopFollowerAsync(id);
            var follower = new MeshFollower(node, host, projection, network);
            var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            _running[id] = (follower, stop, GuardAsync(follower.RunAsync(context, stop.Token), stop.Token));
        }
    }

    private async Task StopFollowerAsync(PersistenceId id)
    {
        _running.Remove(id, out var running);
        running.Stop.Cancel();
        await running.Run;
        running.Stop.Dispose();
    }

    private async Task GuardAsync(Task run, CancellationToken stop)
    {
        try
        {
            await run;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // This is how a cancelled follower ends.
        }
        catch (Exception e)
        {
            _failure ??= e;
            _wake.Raise();
        }
    }
}
